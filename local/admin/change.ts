// Commands that change something: purges, backends, the configuration.
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { counted, plain } from '../../core/text/plain-text.ts';
import { callersFolder } from '../support/repository.ts';
import { StartError, sentenceOf } from '../support/start-error.ts';
import type { Api } from './call-api.ts';
import { type Output, show } from './look.ts';
import { clockTime, percent, table } from './tables.ts';

export interface Selection {
  readonly urls: readonly string[];
  readonly tags: readonly string[];
  readonly prefixes: readonly string[];
  readonly namespaces: readonly string[];
  readonly all: boolean;
  readonly soft: boolean;
}

interface Purged {
  readonly purgeId: string;
  readonly matched: number | null;
  readonly tookMs: number;
  readonly shards: { readonly acked: number; readonly total: number };
  readonly detail?: string;
}

/** Stored responses and key-value pairs. */
const entries = (count: number): string => `${count} ${count === 1 ? 'entry' : 'entries'}`;

/** Whether it is complete. */
export async function purge(api: Api, output: Output, selection: Selection): Promise<boolean> {
  const call = { method: 'POST', body: JSON.stringify(selection), allowed: [504] };
  const { status, text } = await api.text('/v1/purge', call);
  show(output, JSON.parse(text) as Purged, ({ purgeId, matched, tookMs, shards, detail }) => {
    if (status === 504) {
      return `Purge ${plain(purgeId)} is not complete yet: ${plain(detail ?? '')}. It goes on by itself; \`${output.roundel} status${output.flags}\` tells when a shard is in its way.\n`;
    }
    const removed = matched === null ? '' : `, ${entries(matched)}`;
    return `Purged in ${Math.round(tookMs)} ms on ${counted(shards.total, 'shard')}${removed}\n`;
  });
  return status !== 504;
}

/** Counts what the purge would cover. */
export async function previewPurge(api: Api, output: Output, selection: Selection): Promise<void> {
  // In the body, since an edge of version 0.1.0 ignores the query, and would purge.
  const body = JSON.stringify({ ...selection, dryRun: true });
  const { text } = await api.text('/v1/purge', { method: 'POST', body });
  show(output, JSON.parse(text) as Pick<Purged, 'matched'>, ({ matched }) =>
    matched === null
      ? 'There are too many entries to count, or a shard does not answer\n'
      : `Would purge ${entries(matched)}\n`,
  );
}

interface NewVersion {
  readonly version: number;
}

export async function setBackend(api: Api, output: Output, name: string, action: string): Promise<void> {
  const [pool, backend, ...rest] = name.split('/');
  if (!pool || !backend || rest.length > 0) {
    throw new StartError(`Cannot ${action} ${JSON.stringify(name)}: name a backend as POOL/BACKEND`);
  }
  const path = `/v1/pools/${encodeURIComponent(pool)}/backends/${encodeURIComponent(backend)}/${action}`;
  const told = {
    drain: 'gets no new requests but those of clients pinned to it',
    disable: 'gets no requests',
    enable: 'takes requests again',
  }[action];
  show(
    output,
    await api.json<NewVersion>(path, { method: 'POST' }),
    ({ version }) => `${plain(name)} ${told} (configuration ${version})\n`,
  );
}

interface Trial {
  readonly valid: boolean;
  readonly errors: readonly { readonly path: string; readonly message: string }[];
  readonly diff: readonly { readonly path: string; readonly before?: unknown; readonly after?: unknown }[];
  readonly preview: { readonly pools: Readonly<Record<string, { readonly keysMovedRatio: number }>> };
}

/** Tries a file without a change: whether it is valid. */
export async function tryConfig(api: Api, output: Output, file: string, withDiff: boolean): Promise<boolean> {
  const trial = await api.json<Trial>('/v1/config?dryRun=1', { method: 'PUT', body: contentOf(file) });
  show(output, trial, () => trialText(trial, file, withDiff));
  return trial.valid;
}

function trialText({ valid, errors, diff, preview }: Trial, file: string, withDiff: boolean): string {
  if (!valid) {
    const faults = errors.map(
      ({ path, message }) => `  ${plain(path === '' ? message : `${path}: ${message}`)}\n`,
    );
    return `${plain(file)} is not valid:\n${faults.join('')}`;
  }
  if (diff.length === 0) return `${plain(file)} is valid, and the same as the configuration in use\n`;
  if (!withDiff) return `${plain(file)} is valid, with ${counted(diff.length, 'change')}\n`;
  const told = (value: unknown) => (value === undefined ? '(none)' : plain(JSON.stringify(value)));
  const changes = diff.map(
    ({ path, before, after }) => `${plain(path)}\n  - ${told(before)}\n  + ${told(after)}\n`,
  );
  const moved = Object.entries(preview.pools)
    .filter(([, { keysMovedRatio }]) => keysMovedRatio > 0)
    .map(
      ([pool, { keysMovedRatio }]) =>
        `${plain(pool)}: ${percent(keysMovedRatio)} of the keys get another backend\n`,
    );
  return [...changes, ...moved].join('');
}

export async function putConfig(api: Api, output: Output, file: string): Promise<void> {
  const answer = await api.text('/v1/config', { method: 'PUT', body: contentOf(file), allowed: [422] });
  if (answer.status === 422) {
    const { errors = [], detail } = JSON.parse(answer.text) as { errors?: Trial['errors']; detail: string };
    const faults = errors.map(
      ({ path, message }) => `\n  ${plain(path === '' ? message : `${path}: ${message}`)}`,
    );
    throw new StartError(`Cannot use ${file}, nothing was changed:${faults.join('') || ` ${plain(detail)}`}`);
  }
  show(
    output,
    JSON.parse(answer.text) as NewVersion,
    ({ version }) => `Configuration ${version} is in use\n`,
  );
}

export async function rollBack(api: Api, output: Output, version: number): Promise<void> {
  const call = { method: 'POST', body: JSON.stringify({ version }) };
  show(
    output,
    await api.json<NewVersion>('/v1/config/rollback', call),
    (made) => `Configuration ${made.version} is in use, with the content of ${version}\n`,
  );
}

export async function getConfig(api: Api, output: Output, version: number | null): Promise<void> {
  const path = version === null ? '/v1/config' : `/v1/config/versions/${version}`;
  const { config } = await api.json<{ config: unknown }>(path);
  show(output, config, () => `${JSON.stringify(config, null, 2)}\n`);
}

interface History {
  readonly versions: readonly {
    readonly version: number;
    readonly createdAt: number;
    readonly createdBy: string;
  }[];
}

export async function showHistory(api: Api, output: Output): Promise<void> {
  show(output, await api.json<History>('/v1/config/versions'), ({ versions }) =>
    table(
      ['version', 'since', 'by'],
      versions.map(({ version, createdAt, createdBy }) => [
        version,
        clockTime(createdAt, Date.now()),
        createdBy,
      ]),
    ),
  );
}

/** As it is: the edge reads comments, and says what it cannot read. */
function contentOf(file: string): Uint8Array {
  try {
    return readFileSync(file === '-' ? 0 : resolve(callersFolder(), file));
  } catch (error) {
    throw new StartError(`Cannot read ${file}: ${sentenceOf(error)}`);
  }
}

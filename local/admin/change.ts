// Commands that change something: purges, backends, the configuration.
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import type { ConfigChanged, DryRun } from '../../core/api/config.ts';
import { resizeSentence } from '../../core/status/job-sentences.ts';
import { counted, plain } from '../../core/text/plain-text.ts';
import { type ApiClient, ApiError, type BackendAction } from '../../worker/api/client.ts';
import { callersFolder } from '../support/repository.ts';
import { StartError, sentenceOf } from '../support/start-error.ts';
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

/** Stored responses and key-value pairs. */
const entries = (count: number): string => `${count} ${count === 1 ? 'entry' : 'entries'}`;

/** Whether it is complete. */
export async function purge(api: ApiClient, output: Output, selection: Selection): Promise<boolean> {
  try {
    show(output, await api.purge(selection), ({ matched, tookMs, shards }) => {
      const removed = matched === null ? '' : `, ${entries(matched)}`;
      return `Purged in ${Math.round(tookMs)} ms on ${counted(shards.total, 'shard')}${removed}\n`;
    });
    return true;
  } catch (error) {
    if (!(error instanceof ApiError) || error.code !== 'purge-pending') throw error;
    const text = `Purge ${plain(error.problem?.purgeId ?? '')} is not complete yet: ${plain(error.message)}. It continues in the background. Run \`${output.roundel} status${output.flags}\` to find blocked shards.\n`;
    show(output, error.problem, () => text);
    return false;
  }
}

/** Counts what the purge would cover. */
export async function previewPurge(api: ApiClient, output: Output, selection: Selection): Promise<void> {
  show(output, await api.previewPurge(selection), ({ matched }) =>
    matched === null
      ? 'There are too many entries to count, or a shard does not answer\n'
      : `Would purge ${entries(matched)}\n`,
  );
}

export async function setBackend(
  api: ApiClient,
  output: Output,
  name: string,
  action: BackendAction,
): Promise<void> {
  const [pool, backend, ...rest] = name.split('/');
  if (!pool || !backend || rest.length > 0) {
    throw new StartError(`Cannot ${action} ${JSON.stringify(name)}: name a backend as POOL/BACKEND`);
  }
  const told = {
    drain: 'gets no new requests but those of clients pinned to it',
    disable: 'gets no requests',
    enable: 'takes requests again',
  }[action];
  show(
    output,
    await api.setBackend(pool, backend, action),
    ({ version }) => `${plain(name)} ${told} (configuration ${version})\n`,
  );
}

/** Tries a file without a change: whether it is valid. */
export async function tryConfig(
  api: ApiClient,
  output: Output,
  file: string,
  withDiff: boolean,
): Promise<boolean> {
  const trial = await api.putConfig(contentOf(file), { dryRun: true });
  show(output, trial, () => trialText(trial, file, withDiff));
  return trial.valid;
}

export const faultLines = (errors: DryRun['errors']): string =>
  errors.map(({ path, message }) => `\n  ${plain(path === '' ? message : `${path}: ${message}`)}`).join('');

function trialText({ valid, errors, diff, preview }: DryRun, file: string, withDiff: boolean): string {
  if (!valid) return `${plain(file)} is not valid:${faultLines(errors)}\n`;
  if (diff.length === 0) return `${plain(file)} is valid, and the same as the configuration in use\n`;
  const resize = preview.shards ? `${resizeSentence(preview.shards)}\n` : '';
  if (!withDiff) return `${plain(file)} is valid, with ${counted(diff.length, 'change')}\n${resize}`;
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
  return [...changes, ...moved, resize].join('');
}

export async function putConfig(api: ApiClient, output: Output, file: string): Promise<void> {
  const changed = await api.putConfig(contentOf(file)).catch((error: unknown) => {
    if (!(error instanceof ApiError) || error.code !== 'invalid') throw error;
    const faults = faultLines(error.problem?.errors ?? []) || ` ${plain(error.message)}`;
    throw new StartError(`Cannot use ${file}, nothing was changed:${faults}`);
  });
  show(output, changed, () => changedText(changed, output));
}

export function changedText({ version, job }: ConfigChanged, { roundel, flags }: Output): string {
  const head = `Configuration ${version} is in use\n`;
  if (job === undefined) return head;
  return `${head}The shards are changing to ${plain(job.toText)}. To follow that: \`${roundel} shards wait${flags}\`\n`;
}

export async function rollBack(api: ApiClient, output: Output, version: number): Promise<void> {
  show(
    output,
    await api.rollBack(version),
    (made) => `Configuration ${made.version} is in use, with the content of ${version}\n`,
  );
}

export async function getConfig(api: ApiClient, output: Output, version: number | null): Promise<void> {
  const { config } = await api.config(version ?? undefined);
  show(output, config, () => `${JSON.stringify(config, null, 2)}\n`);
}

export async function showHistory(api: ApiClient, output: Output): Promise<void> {
  show(output, await api.history(), ({ versions }) =>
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

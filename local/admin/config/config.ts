// `roundel config`: reads, checks and changes the configuration.

import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { type ConfigDiff, diffConfigs } from '../../../core/config/diff.ts';
import { asSavedVersion, readDocument } from '../../../core/config/read-document.ts';
import { REDACTED, redactConfig } from '../../../core/config/secrets.ts';
import { DOCUMENT_BYTES_MAX } from '../../../core/config/validate/document-size.ts';
import type { ParsedConfig } from '../../../core/config/validate/parse-config.ts';
import type { ConfigChanged, ConfigVersion, DryRun } from '../../../core/control-plane/api/config.ts';
import { resizeSentence } from '../../../core/monitoring/status/job-sentences.ts';
import { counted, plain, visible } from '../../../core/support/text/plain-text.ts';
import { type ApiClient, ApiError, type ChangeOptions, versionTag } from '../../../worker/api/client.ts';
import { nameHeader } from '../../start/config/adopt-config.ts';
import { PROJECT_FILE } from '../../start/config/config-bytes.ts';
import { causeOf } from '../../support/named-file.ts';
import { callersFolder } from '../../support/repository.ts';
import { shellQuoted } from '../../support/shell-quoted.ts';
import { StartError } from '../../support/start-error.ts';
import { Failure, type FieldErrors } from '../support/failure.ts';
import { type Cli, type Output, show } from '../support/output.ts';
import { percent } from '../support/tables.ts';
import { bundlingProblems } from './project-checks.ts';
import { isProjectContent } from './project-file.ts';
import { upgradeNotice } from './upgrade-notice.ts';

/**
 * Validates the file by a dry run on the server, prints the result, and returns whether it is valid. Changes nothing.
 */
export async function tryConfig({ api, output }: Cli, file: string, withDiff: boolean): Promise<boolean> {
  const content = contentOf(file);
  const trial = await api.putConfig(content, { dryRun: true }).catch((error: unknown): DryRun => {
    if (error instanceof ApiError && error.code === 'forbidden') throw needsAdmin(file, output);
    const errors = error instanceof ApiError ? fileErrorsOf(error, content) : [];
    if (errors.length === 0) throwRefusal(error, `Cannot use ${plain(file)}`, output);
    return { valid: false, errors: [...errors], diff: [], preview: { pools: {} } };
  });
  if (trial.valid)
    for (const { path, message } of bundlingProblems(file, content)) output.warn(path, message);
  const upgrade = upgradeNotice(withDiff ? undefined : await parsedConfigOf(content));
  show(output, { ...trial, ...upgrade.field }, () => trialText(trial, file, withDiff) + upgrade.text);
  return trial.valid;
}

/** The schema is imported on demand, since other commands leave the validation to the edge. */
async function parsedConfigOf(content: Uint8Array): Promise<ParsedConfig> {
  const { parseConfig } = await import('../../../core/config/validate/parse-config.ts');
  const { value } = parseFile(content);
  return parseConfig(asSavedVersion(value)?.config ?? value);
}

const needsAdmin = (file: string, { roundel }: Output): Failure =>
  new Failure(
    'forbidden',
    `Cannot check ${plain(file)} on the edge: that needs the admin token. To validate it without one: ` +
      `\`${roundel} config check ${plain(shellQuoted(file))} --offline\``,
  );

/** The edge refuses a body that it cannot read before the dry run begins. Empty if the file is not the cause. */
function fileErrorsOf({ code, problem }: ApiError, content: Uint8Array): FieldErrors {
  if (code === 'invalid') return problem?.errors ?? [];
  return code === 'bad-json' || code === 'too-large' ? parseFile(content).errors : [];
}

/** `value` is absent if there are errors. */
export function parseFile(bytes: Uint8Array): { readonly errors: FieldErrors; readonly value?: unknown } {
  const fileError = (message: string) => ({ errors: [{ path: '', message }] });
  if (bytes.byteLength > DOCUMENT_BYTES_MAX)
    return fileError(`the file has ${bytes.byteLength} bytes, the limit is ${DOCUMENT_BYTES_MAX}`);
  const read = readDocument(bytes);
  if (read.type === 'unreadable') return fileError(`the file ${read.why}`);
  return read.type === 'invalid' ? { errors: read.errors } : { errors: [], value: read.value };
}

export const faultLines = (errors: FieldErrors): string =>
  errors.map(({ path, message }) => `\n  ${visible(path === '' ? message : `${path}: ${message}`)}`).join('');

function trialText(trial: DryRun, file: string, withDiff: boolean): string {
  const { valid, errors, diff, preview } = trial;
  if (!valid) return `${plain(file)} is not valid:${faultLines(errors)}\n`;
  if (diff.length === 0) return `${plain(file)} is valid, and the same as the configuration in use\n`;
  if (withDiff) return previewText(trial);
  return `${plain(file)} is valid, with ${counted(diff.length, 'change')}\n${resizeText(preview)}`;
}

const resizeText = ({ shards }: DryRun['preview']): string => (shards ? `${resizeSentence(shards)}\n` : '');

export function previewText({ diff, preview }: DryRun): string {
  const moved = Object.entries(preview.pools)
    .filter(([, { keysMovedRatio }]) => keysMovedRatio > 0)
    .map(
      ([pool, { keysMovedRatio }]) =>
        `${plain(pool)}: ${percent(keysMovedRatio)} of the keys get another backend\n`,
    );
  return [diffText(diff), ...moved, resizeText(preview)].join('');
}

export function diffText(diff: ConfigDiff): string {
  const text = (value: unknown) => (value === undefined ? '(none)' : visible(JSON.stringify(value)));
  return diff
    .map(({ path, before, after }) => `${plain(path)}\n  - ${text(before)}\n  + ${text(after)}\n`)
    .join('');
}

export const ifVersion = (version: number | undefined) =>
  version === undefined ? {} : { headers: { 'if-match': versionTag(version) } };

export interface ReplaceFlags {
  readonly ifVersion?: number;
  readonly wait?: boolean;
}

export async function putConfig(
  cli: Cli,
  file: string,
  { ifVersion: expected, wait }: ReplaceFlags,
): Promise<void> {
  const content = contentOf(file);
  const headers = {
    ...ifVersion(expected).headers,
    ...(isProjectContent(file, content) && nameHeader(PROJECT_FILE)),
  };
  await replaceConfig(cli, file, content, { headers, wait });
}

/** Prints the changes. */
export async function replaceConfig(
  { api, output }: Cli,
  file: string,
  content: Uint8Array | string,
  options: ChangeOptions<false>,
): Promise<void> {
  const changed = await withDiff(api, output, () => api.putConfig(content, options)).catch((error: unknown) =>
    throwRefusal(error, `Cannot use ${plain(file)}`, output),
  );
  show(output, changed, () => changesText(changed.diff) + changedText(changed, output));
}

export async function rollBack(
  { api, output }: Cli,
  version: number,
  { ifVersion: expected, wait }: ReplaceFlags,
): Promise<void> {
  const changed = await withDiff(api, output, () =>
    api.rollBack(version, { ...ifVersion(expected), wait }),
  ).catch((error: unknown) => throwRefusal(error, `Cannot roll back to version ${version}`, output));
  const content = `, with the content of ${version}`;
  show(output, changed, () => changesText(changed.diff) + changedText(changed, output, content));
}

const changesText = (diff: ConfigDiff | null): string =>
  diff === null ? '' : diffText(diff) || 'No changes. ';

export function changedText({ version, job }: ConfigChanged, { roundel, flags }: Output, more = ''): string {
  const head = `Configuration ${version} is in use${more}\n`;
  if (job === undefined) return head;
  return `${head}The shards are changing to ${plain(job.toText)}. To follow that: \`${roundel} shards wait${flags}\`\n`;
}

/** Rethrows, with all field errors or the way out of a version conflict. `what`: "Cannot …". */
export function throwRefusal(error: unknown, what: string, { roundel, flags }: Output): never {
  if (!(error instanceof ApiError) || error.problem === null) throw error;
  const { errors = [], version } = error.problem;
  const head = `${what}, nothing was changed:`;
  if (error.code === 'invalid')
    throw new Failure(error.code, `${head}${faultLines(errors) || ` ${plain(error.message)}`}`, errors);
  if (error.code !== 'version-conflict') throw error;
  throw new Failure(
    error.code,
    `${head} version ${version} is in use, not the expected one. Start again from \`${roundel} config get${flags}\``,
  );
}

/** The diff is that of the stored versions, so it is right also if somebody else has just made a change. */
async function withDiff(api: ApiClient, { warn }: Output, change: () => Promise<ConfigChanged>) {
  const known = await api.config();
  const changed = await change();
  const { version } = changed;
  if (version === known.version) return { ...changed, diff: [] };
  try {
    const before = version - 1 === known.version ? known : await api.config(version - 1);
    return { ...changed, diff: redactedDiff(before, await api.config(version)) };
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    warn('', `the change was applied, but its diff could not be read: ${error.message}`);
    return { ...changed, diff: null };
  }
}

/** Deployments print this into CI logs. A changed secret is listed without its values. */
export function redactedDiff(
  before: Pick<ConfigVersion, 'config'>,
  after: Pick<ConfigVersion, 'config'>,
): ConfigDiff {
  const shown = diffConfigs(redactConfig(before.config), redactConfig(after.config));
  const byPath = new Map(shown.map((change) => [change.path, change]));
  return diffConfigs(before.config, after.config).map(
    ({ path }) => byPath.get(path) ?? { path, before: REDACTED, after: REDACTED },
  );
}

export async function getConfig(
  { api, output }: Cli,
  version: number | undefined,
  withVersion: boolean,
): Promise<void> {
  const read = await api.config(version);
  show(output, withVersion ? read : read.config, (value) => `${JSON.stringify(value, null, 2)}\n`);
  if (!withVersion && !output.json) process.stderr.write(`Configuration version ${read.version}\n`);
}

/** `config check` needs it a second time if the local edge turns out not to run. */
let standardInput: Uint8Array | undefined;

/** Unparsed: the edge reads comments, and reports syntax errors. */
export function contentOf(file: string): Uint8Array {
  try {
    if (file !== '-') return readFileSync(resolve(callersFolder(), file));
    standardInput ??= readFileSync(0);
    return standardInput;
  } catch (error) {
    throw new StartError(`Cannot read ${plain(file)}: ${causeOf(error)}`);
  }
}

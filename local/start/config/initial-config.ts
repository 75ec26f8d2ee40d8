// The configuration that a self-hosted start applies: a file, that of `--origin`, or the demo. The Directory
// decides whether it is new. A marker file in the state directory only lets an unchanged one skip the upload.

import { appendFileSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join, relative, resolve } from 'node:path';
import type { ConfigVersion } from '../../../core/api/config.ts';
import { meaningDigest } from '../../../core/config/content-digest.ts';
import { ROUNDEL } from '../../support/repository.ts';
import { shellQuoted } from '../../support/shell-quoted.ts';
import { StartError, sentenceOf } from '../../support/start-error.ts';
import { type Control, clientOf } from '../../workerd/call-edge.ts';
import type { StateFolder } from '../../workerd/state-folder.ts';
import { hasDirectory, hasReplicas } from '../../workerd/stored-objects.ts';
import { adoptConfig, documentDigest } from './adopt-config.ts';
import { configWarnings, driftWarnings } from './config-warnings.ts';
import { isDemoConfig } from './demo-config.ts';
import { recordFileInUse } from './file-in-use.ts';
import { checkedText, checkedTextLater } from './run-check.ts';

interface FileConfig {
  readonly type: 'file';
  readonly path: string;
  /** Plain JSON, however the file has it. */
  readonly text: string;
  /** No flag names the file, so it does not replace a configuration that came from elsewhere. */
  readonly isFound?: boolean;
}

export type InitialConfig =
  | FileConfig
  | { readonly type: 'origins'; readonly text: string }
  /** Applied only if the state has never been configured, or still has a demo configuration. */
  | { readonly type: 'demo'; readonly text: string };

/** Throws a StartError that names every bad field. `folder` is where a relative path starts. */
export function readConfigFile(file: string, folder: string): FileConfig {
  const path = resolve(folder, file);
  return { type: 'file', path, text: checkedText(path) };
}

/** The same without blocking, which would hold up workerd as soon as its output is not read. `path` is absolute. */
export async function rereadConfigFile(path: string): Promise<FileConfig> {
  return { type: 'file', path, text: await checkedTextLater(path) };
}

const markerFileOf = (stateFolder: string): string => join(stateFolder, 'config-given');

const markerIn = (stateFolder: string): string =>
  existsSync(markerFileOf(stateFolder)) ? readFileSync(markerFileOf(stateFolder), 'utf8') : '';

const digestLine = ({ type, text }: InitialConfig): string => `${type} ${documentDigest(text)}\n`;

/** Ends the marker once the Directory may have been given other content of the file. */
const EDITED = 'edited\n';

/** Whether this is the last content that a start or a reload has uploaded. */
export const isMarked = (config: InitialConfig, stateFolder: string): boolean =>
  markerIn(stateFolder).startsWith(digestLine(config));

/** Call before the file's content reaches the Directory by another way than a start or a reload. */
export function markEdited(file: FileConfig, stateFolder: string): void {
  if (!isMarked(file, stateFolder) && !markerIn(stateFolder).endsWith(EDITED))
    appendFileSync(markerFileOf(stateFolder), EDITED);
}

/** The file that a start has applied. Null without one, or if it has ignored the one that it found. */
export const appliedFile = (config: InitialConfig | null, stateFolder: string): FileConfig | null =>
  config?.type === 'file' && (!config.isFound || isMarked(config, stateFolder)) ? config : null;

const sourceFileOf = (stateFolder: string): string => join(stateFolder, 'config-source');

/** Relative, so that a project can be moved with its state directory. */
const sourceOf = (config: InitialConfig, stateFolder: string): string =>
  config.type === 'file' ? `file ${relative(stateFolder, config.path)}` : config.type;

function lastSource(stateFolder: string): string | null {
  return existsSync(sourceFileOf(stateFolder)) ? readFileSync(sourceFileOf(stateFolder), 'utf8') : null;
}

/** Call after a start. If the write fails, a found file only needs `--config` once. */
export async function rememberSource(config: InitialConfig, stateFolder: string): Promise<void> {
  const source = sourceOf(config, stateFolder);
  if (isMarked(config, stateFolder) && source !== lastSource(stateFolder))
    await writeFile(sourceFileOf(stateFolder), source).catch(() => {});
}

/** Call before a start. Without files of the Directory or of a shard, the stored configuration is gone. */
export function dropMarkerIfStateMayBeEmpty({ path, objectsFolder }: StateFolder): void {
  if (!hasReplicas(objectsFolder) && !hasDirectory(objectsFolder))
    rmSync(markerFileOf(path), { force: true });
}

type Upload = (control: Control) => Promise<void>;

interface StartSteps {
  readonly before?: Upload;
  /** Resolves with true if it has made a new version after all, which the running processes may not know yet. */
  readonly after?: (control: Control) => Promise<boolean>;
  /** The last step of every start. It prints the warnings, and never rejects. */
  readonly report: (control: Control, flags: string) => Promise<void>;
}

/**
 * Decides when a start uploads the configuration. A changed one must be in place before the port opens, which takes a
 * private workerd (`before`). An unchanged one needs none.
 */
export function uploadsAtStart(
  config: InitialConfig | null,
  { path, objectsFolder }: Pick<StateFolder, 'path' | 'objectsFolder'>,
  notify: (line: string) => void,
  isOnCopy = false,
): StartSteps {
  const printed = new Set<string>();
  const notifyOnce = (line: string) => {
    if (!printed.has(line)) notify(line);
    printed.add(line);
  };
  const report = async (control: Control, flags: string) => {
    const file = appliedFile(config, path);
    await recordFileInUse(path, file?.path ?? null);
    const lines = await Promise.all([
      configWarnings(control),
      file ? driftWarnings(control, file, flags) : [],
    ]);
    for (const line of lines.flat()) notifyOnce(line);
  };
  if (config === null) return { report };
  const before = adoptionOf(config, path, notifyOnce, isOnCopy);
  if (before) return { before, report };
  if (hasReplicas(objectsFolder)) return { report };
  // Without shards, a Directory whose files turn out to be damaged starts empty instead of refusing to start.
  const after = async (control: Control) => {
    if ((await currentConfig(control)).version > 1) return false;
    await uploadOf(config, path, notifyOnce, isOnCopy)(control);
    return (await currentConfig(control)).version > 1;
  };
  return { after, report };
}

/** Returns the step that uploads the configuration, or null if the Directory was last given this content. */
export function adoptionOf(
  config: InitialConfig,
  stateFolder: string,
  notify: (line: string) => void = () => {},
  isOnCopy = false,
): Upload | null {
  const isGiven = isMarked(config, stateFolder) && !markerIn(stateFolder).endsWith(EDITED);
  return isGiven ? null : uploadOf(config, stateFolder, notify, isOnCopy);
}

/** `isOnCopy`: the edge runs on a temporary copy of the state, so the marker stays as it is. */
function uploadOf(
  config: InitialConfig,
  stateFolder: string,
  notify: (line: string) => void,
  isOnCopy: boolean,
): Upload {
  const markerFile = markerFileOf(stateFolder);
  return async (control) => {
    const source = lastSource(stateFolder);
    const isUsualFile =
      config.type === 'file' &&
      (!config.isFound || isMarked(config, stateFolder) || source === sourceOf(config, stateFolder));
    const current = await currentConfig(control);
    const own = ownVersion(current, config);
    const other = isUsualFile ? null : own;
    if (other !== null && config.type === 'demo') return;
    if (other !== null && config.type === 'file' && source !== 'origins') {
      notify(
        `ignoring ${config.path}: the state directory has a configuration from elsewhere (version ${other}); ` +
          'to replace that, start once with --config roundel.json',
      );
      return;
    }
    // If the response is lost, the old marker would name a file that is not the last one given.
    if (!isOnCopy) rmSync(markerFile, { force: true });
    const what = config.type === 'file' ? config.path : NAMES[config.type];
    const file = config.type === 'file' ? config.path : undefined;
    const version = await adoptConfig(control, config.text, what, notify, file);
    // That an edited file replaces its earlier content needs no mention.
    if (own !== null && version !== own && (!isUsualFile || current.createdBy !== 'file')) {
      notify(
        `${what} replaces version ${own} in the state directory${isUsualFile ? ', which has changes made through the API' : ''}; ` +
          `to return to it, run ${ROUNDEL} config rollback ${own} --state ${shellQuoted(stateFolder)}`,
      );
    }
    // Without the marker, the next start only repeats this step.
    if (!isOnCopy) await writeFile(markerFile, digestLine(config)).catch(() => {});
  };
}

const NAMES = { demo: 'the demo configuration', origins: 'the configuration of --origin' };

const currentConfig = (control: Control) =>
  clientOf(control)
    .config()
    .catch((error: unknown) => {
      throw new StartError(`Cannot read the current configuration: ${sentenceOf(error)}`);
    });

/** The current version, if the user would miss it: null if it is the empty first one, the demo, or `wanted`. */
function ownVersion({ version, config }: ConfigVersion, wanted: InitialConfig): number | null {
  const isEmpty = JSON.stringify(config) === JSON.stringify({ pools: {}, routes: [] });
  return (version === 1 && isEmpty) || isDemoConfig(config) || isSameConfig(config, wanted) ? null : version;
}

export function isSameConfig(document: object, { text }: InitialConfig): boolean {
  return meaningDigest(document) === meaningDigest(JSON.parse(text));
}

// The configuration that a self-hosted start applies: the `--config` file or the demo. A marker file in the state
// directory holds the digest of the last one applied, so that an unchanged file skips the upload.
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { StartError, sentenceOf } from '../support/start-error.ts';
import { type Control, clientOf } from '../workerd/call-edge.ts';
import type { StateFolder } from '../workerd/state-folder.ts';
import { hasDirectory, hasReplicas } from '../workerd/stored-objects.ts';
import { adoptConfig, documentDigest } from './adopt-config.ts';
import { isDemoConfig } from './demo-config.ts';
import { checkedText, checkedTextLater } from './run-check.ts';

export type InitialConfig =
  /** `text` is plain JSON, however the file has it. */
  | { readonly type: 'file'; readonly path: string; readonly text: string }
  /** Applied only if the state has never been configured, or still has a demo configuration. */
  | { readonly type: 'demo'; readonly text: string };

/** Throws a StartError that names every bad field. `folder` is where a relative path starts. */
export function readConfigFile(file: string, folder: string): InitialConfig {
  const path = resolve(folder, file);
  return { type: 'file', path, text: checkedText(path) };
}

/** The same without blocking, which would hold up workerd as soon as its output is not read. `path` is absolute. */
export async function rereadConfigFile(path: string): Promise<InitialConfig> {
  return { type: 'file', path, text: await checkedTextLater(path) };
}

const markerFileOf = (stateFolder: string): string => join(stateFolder, 'config-given');

const markerOf = ({ type, text }: InitialConfig): string => `${type} ${documentDigest(text)}\n`;

function isMarked(config: InitialConfig, stateFolder: string): boolean {
  const markerFile = markerFileOf(stateFolder);
  return existsSync(markerFile) && readFileSync(markerFile, 'utf8') === markerOf(config);
}

/** Call before a start. Without files of the Directory or of a shard, the stored configuration is gone. */
export function dropMarkerIfStateMayBeEmpty({ path, objectsFolder }: StateFolder): void {
  if (!hasReplicas(objectsFolder) && !hasDirectory(objectsFolder))
    rmSync(markerFileOf(path), { force: true });
}

type Upload = (control: Control) => Promise<void>;

/**
 * Decides when a start uploads the configuration. A changed one must be in place before the port opens, which takes a
 * private workerd (`before`). An unchanged one needs none. `after` resolves with true if it has made a new version
 * after all, which the running processes may not know yet.
 */
export function uploadsAtStart(
  config: InitialConfig | null,
  { path, objectsFolder }: Pick<StateFolder, 'path' | 'objectsFolder'>,
  notify: (line: string) => void,
): { readonly before?: Upload; readonly after?: (control: Control) => Promise<boolean> } {
  if (config === null) return {};
  const upload = uploadOf(config, path, notify);
  if (!isMarked(config, path)) return { before: upload };
  if (hasReplicas(objectsFolder)) return {};
  // Without shards, a Directory whose files turn out to be damaged starts empty instead of refusing to start. The server
  // compares the digests too, so the upload changes nothing otherwise.
  return {
    async after(control) {
      const { version } = await currentConfig(control);
      await upload(control);
      return (await currentConfig(control)).version !== version;
    },
  };
}

/** Returns the step that uploads the configuration, or null if the marker shows that it was the last one uploaded. */
export function adoptionOf(
  config: InitialConfig,
  stateFolder: string,
  notify: (line: string) => void = () => {},
): Upload | null {
  return isMarked(config, stateFolder) ? null : uploadOf(config, stateFolder, notify);
}

function uploadOf(config: InitialConfig, stateFolder: string, notify: (line: string) => void): Upload {
  const markerFile = markerFileOf(stateFolder);
  return async (control) => {
    if (config.type === 'file' || (await mayShowDemo(control))) {
      // If the response is lost, the old marker would name a file that is not the last one given.
      rmSync(markerFile, { force: true });
      await adoptConfig(
        control,
        config.text,
        config.type === 'file' ? config.path : 'the demo configuration',
        notify,
      );
      // Without the marker, the next start only repeats this step.
      await writeFile(markerFile, markerOf(config)).catch(() => {});
    }
  };
}

const currentConfig = (control: Control) =>
  clientOf(control)
    .config()
    .catch((error: unknown) => {
      throw new StartError(`Cannot read the current configuration: ${sentenceOf(error)}`);
    });

async function mayShowDemo(control: Control): Promise<boolean> {
  const { version, config } = await currentConfig(control);
  const isEmpty = JSON.stringify(config) === JSON.stringify({ pools: {}, routes: [] });
  return (version === 1 && isEmpty) || isDemoConfig(config);
}

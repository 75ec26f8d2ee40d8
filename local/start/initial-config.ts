// The configuration that a self-hosted start applies: the `--config` file or the demo. A marker file in the state
// directory holds the digest of the last one applied, so that an unchanged file skips the upload.
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { StartError, sentenceOf } from '../support/start-error.ts';
import { type Control, clientOf } from '../workerd/call-edge.ts';
import type { StateFolder } from '../workerd/state-folder.ts';
import { hasReplicas } from '../workerd/stored-objects.ts';
import { adoptConfig, documentDigest } from './adopt-config.ts';
import { configFile } from './config-file.ts';
import { isDemoConfig } from './demo-config.ts';

export type InitialConfig =
  /** `text` is plain JSON, however the file has it. */
  | { readonly type: 'file'; readonly path: string; readonly text: string }
  /** Applied only if the state has never been configured, or still has a demo configuration. */
  | { readonly type: 'demo'; readonly text: string };

/** Throws a StartError that names every bad field. `folder` is where a relative path starts. */
export function readConfigFile(file: string, folder: string): InitialConfig {
  const path = resolve(folder, file);
  const { document } = configFile(path, path);
  return { type: 'file', path, text: JSON.stringify(document) };
}

const markerFileOf = (stateFolder: string): string => join(stateFolder, 'config-given');

/**
 * Call before a start. Unless shard replicas have files, the stored configuration may be gone, so the marker cannot be
 * trusted.
 */
export function dropMarkerIfStateMayBeEmpty({ path, objectsFolder }: StateFolder): void {
  if (!hasReplicas(objectsFolder)) rmSync(markerFileOf(path), { force: true });
}

/**
 * Returns the step that uploads the configuration, or null if the marker shows that an earlier start did so. The marker
 * only saves time: the server compares the digests too.
 */
export function adoptionOf(
  config: InitialConfig,
  stateFolder: string,
  notify: (line: string) => void = () => {},
): ((control: Control) => Promise<void>) | null {
  const markerFile = markerFileOf(stateFolder);
  const marker = `${config.type} ${documentDigest(config.text)}\n`;
  if (existsSync(markerFile) && readFileSync(markerFile, 'utf8') === marker) return null;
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
      await writeFile(markerFile, marker).catch(() => {});
    }
  };
}

async function mayShowDemo(control: Control): Promise<boolean> {
  const { version, config } = await clientOf(control)
    .config()
    .catch((error: unknown) => {
      throw new StartError(`Cannot read the current configuration: ${sentenceOf(error)}`);
    });
  const isEmpty = JSON.stringify(config) === JSON.stringify({ pools: {}, routes: [] });
  return (version === 1 && isEmpty) || isDemoConfig(config);
}

// The configuration that a start supplies (a file or the demo), and whether the state already has it.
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
  /** Only for a state that holds nothing else. */
  | { readonly type: 'demo'; readonly text: string };

/** Throws a StartError that names every bad field. `folder` is where a relative path starts. */
export function readConfigFile(file: string, folder: string): InitialConfig {
  const path = resolve(folder, file);
  const { document } = configFile(path, path);
  return { type: 'file', path, text: JSON.stringify(document) };
}

const noteFileOf = (stateFolder: string): string => join(stateFolder, 'config-given');

/**
 * Call before a start. Only if replicas have files is the Directory sure not to start empty, whatever the note records.
 */
export function dropNoteIfMayBeEmpty({ path, objectsFolder }: StateFolder): void {
  if (!hasReplicas(objectsFolder)) rmSync(noteFileOf(path), { force: true });
}

/**
 * The step that hands it to the edge; null when the state has it from an earlier start. The Directory decides in the
 * end: the note in the state folder only spares the step.
 */
export function adoptionOf(
  config: InitialConfig,
  stateFolder: string,
  notify: (line: string) => void = () => {},
): ((control: Control) => Promise<void>) | null {
  const noteFile = noteFileOf(stateFolder);
  const note = `${config.type} ${documentDigest(config.text)}\n`;
  if (existsSync(noteFile) && readFileSync(noteFile, 'utf8') === note) return null;
  return async (control) => {
    if (config.type === 'file' || (await mayShowDemo(control))) {
      // If the response is lost, the old note would name a file that is not the last one given.
      rmSync(noteFile, { force: true });
      await adoptConfig(
        control,
        config.text,
        config.type === 'file' ? config.path : 'the demo configuration',
        notify,
      );
      // Without the note, the next start only repeats this step.
      await writeFile(noteFile, note).catch(() => {});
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

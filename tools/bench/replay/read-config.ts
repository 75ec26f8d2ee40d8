// Reads a configuration that the caller names, as `npm start` does. An error is one line.
import type { Config } from '../../../core/config/schema/schema.ts';
import { configFile } from '../../../local/start/config-file.ts';
import { StartError } from '../../../local/support/start-error.ts';
import { InputError } from '../support/input-error.ts';

/** @param path absolute @param name as the caller wrote it */
export function readConfig(path: string, name: string): Config {
  try {
    return configFile(path, name).config;
  } catch (error) {
    if (!(error instanceof StartError)) throw error;
    throw new InputError(error.message);
  }
}

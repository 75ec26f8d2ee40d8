// Chooses the configuration of a start: `--origin`, `--config`, or the roundel.json of the folder.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { isLoopbackUrl } from '../support/local-address.ts';
import { StartError } from '../support/start-error.ts';
import { documentDigest } from './adopt-config.ts';
import { type InitialConfig, readConfigFile } from './initial-config.ts';
import { originsConfig } from './origins-config.ts';
import type { StartOptions } from './start-options.ts';

const PROJECT_FILE = 'roundel.json';

/** Null if there is none. Throws a StartError. */
export function chooseConfig(
  { origins, config, host, port }: StartOptions,
  folder: string,
): InitialConfig | null {
  if (config !== null) return readConfigFile(config, folder);
  if (origins === null) {
    if (!existsSync(join(folder, PROJECT_FILE))) return null;
    return { ...readConfigFile(PROJECT_FILE, folder), isFound: true };
  }
  const isOwnHost = (url: string) =>
    new URL(url).hostname === host ||
    (isLoopbackUrl(url) && ['localhost', '127.0.0.1', '0.0.0.0', '::'].includes(host));
  const own = origins.urls.find((url) => isOwnHost(url) && new URL(url).port === String(port));
  if (own) throw new StartError(`The origin ${own} has the edge's own address: choose another --port`);
  // Cached responses belong to a route id, and those of an earlier start may be from quite another site.
  const digest = documentDigest(JSON.stringify({ ...origins, urls: origins.urls.toSorted() }));
  return { type: 'origins', text: JSON.stringify(originsConfig(origins, `site-${digest.slice(0, 8)}`)) };
}

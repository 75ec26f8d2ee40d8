// The state directory's record of the last start with `--origin`: its flags, and the configuration that they stood for.
// A start with the same flags gives that configuration again, even if this release would make another. Replacing it
// would undo the changes made through the API, and could change the Host and empty the cache.
import { appendFileSync } from 'node:fs';
import { rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { textIn } from '../../support/text-in.ts';
import { documentDigest } from './adopt-config.ts';
import { ONE_CACHE_REPLICA, type Origins, originsConfig } from './origins-config.ts';

export interface OriginsRecord {
  /** From `flagsOfOrigins`. */
  readonly flags: string;
  /** The configuration, as JSON. */
  readonly text: string;
}

const RECORD_FILE = 'origins.json';
/** The record of releases up to 0.8.0, which has only the configuration's digest. */
const DIGEST_FILE = 'config-given';
/** Its lines are the digests of the sites that have been started, from the second line on. */
const ROUTES_FILE = 'origin-routes';

export const flagsOfOrigins = ({ urls, hostHeader, passHost, ttlSeconds, trustedProxies }: Origins): string =>
  JSON.stringify({ urls, hostHeader, passHost, ttlSeconds, trustedProxies });

/** The configuration of the last start, if that had these flags. */
export function recordedConfig(origins: Origins, stateFolder: string): string | undefined {
  const record: OriginsRecord | null = JSON.parse(textIn(join(stateFolder, RECORD_FILE)) ?? 'null');
  if (record?.flags === flagsOfOrigins(origins)) return record.text;
  const digestLine = textIn(join(stateFolder, DIGEST_FILE));
  if (digestLine === null) return undefined;
  return releasedConfigs(origins, knownSites(stateFolder).length - 1).find(
    (text) => digestLineOf(text) === digestLine,
  );
}

/** Null after a start without `--origin`. */
export async function writeOriginsRecord(record: OriginsRecord | null, stateFolder: string): Promise<void> {
  const file = join(stateFolder, RECORD_FILE);
  const text = record && JSON.stringify({ flags: record.flags, text: record.text });
  if (text === null) await rm(file, { force: true });
  else if (text !== textIn(file)) {
    await writeFile(`${file}.new`, text, { flush: true });
    await rename(`${file}.new`, file);
  }
  // It describes an earlier start. It goes last, so that a crash leaves one of the two records.
  await rm(join(stateFolder, DIGEST_FILE), { force: true });
}

/**
 * Cached responses belong to a route id, and those of an earlier start may be from quite another site. So each site keeps
 * a number of its own. The order of its origins does not matter.
 */
export function routeIdOf(origins: Origins, stateFolder: string): string {
  const known = knownSites(stateFolder);
  const digest = documentDigest(withoutLaterFields(originsConfig(sorted(origins), 'site-')));
  if (known.includes(digest)) return `site-${known.indexOf(digest)}`;
  appendFileSync(join(stateFolder, ROUTES_FILE), `\n${digest}`);
  return `site-${known.length}`;
}

const knownSites = (stateFolder: string): string[] =>
  (textIn(join(stateFolder, ROUTES_FILE)) ?? '').split('\n');

const sorted = (origins: Origins): Origins => ({ ...origins, urls: origins.urls.toSorted() });

const digestLineOf = (text: string): string => `origins ${documentDigest(text)}\n`;

/** As JSON, in the form of releases up to 0.4.0. */
const withoutLaterFields = (config: object): string =>
  JSON.stringify(config, (name, value) =>
    name === 'detectMissing' || name === 'sessionCookies' ? undefined : value,
  );

/** What the releases up to 0.8.0 may have made of these flags. A test has their digests. */
function* releasedConfigs(origins: Origins, routeCount: number): Generator<string> {
  for (let number = 1; number <= routeCount; number++) {
    const config = originsConfig(origins, `site-${number}`);
    yield* [
      JSON.stringify({ ...config, ...ONE_CACHE_REPLICA }),
      JSON.stringify(config),
      withoutLaterFields(config),
    ];
  }
  // 0.3.0 had no `--pass-host`, and named the route after the flags.
  if (origins.passHost !== undefined) return;
  const id = documentDigest(flagsOfOrigins(sorted(origins))).slice(0, 8);
  yield withoutLaterFields(originsConfig({ ...origins, passHost: false }, `site-${id}`));
}

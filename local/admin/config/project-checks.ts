// What `roundel config check` adds for a file that wrangler bundles and deploys.
import { readFileSync } from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { visit } from 'jsonc-parser';
import type { Config } from '../../../core/config/schema/schema.ts';
import { isPrivateUrl } from '../../support/local-address.ts';
import { callersFolder } from '../../support/repository.ts';
import { readableWranglerFileIn } from '../../support/wrangler-file.ts';
import type { FieldErrors } from '../support/failure.ts';

/** wrangler tells its build command why it runs. */
export const isInBuild = (env: NodeJS.ProcessEnv): boolean => Boolean(env.WRANGLER_COMMAND);

/** Empty unless the configuration is being deployed. */
export function unreachableFromCloudflare({ pools, alerts }: Config, env: NodeJS.ProcessEnv): FieldErrors {
  if (!['deploy', 'versions upload'].includes(env.WRANGLER_COMMAND ?? '')) return [];
  const backends = Object.entries(pools).flatMap(([name, pool]) =>
    pool.backends.flatMap(({ url, binding }, i) =>
      binding ? [] : [{ path: `pools.${name}.backends[${i}].url`, url }],
    ),
  );
  const message = 'is a local or private address, which a Worker on Cloudflare cannot reach';
  return [...backends, ...alerts.map(({ url }, i) => ({ path: `alerts[${i}].url`, url }))]
    .filter(({ url }) => typeof url === 'string' && isPrivateUrl(url))
    .map(({ path }) => ({ path, message }));
}

/** The bundler reads an imported file as plain JSON in UTF-8, which is stricter than Roundel. */
export function bundlingProblems(file: string, bytes: Uint8Array): FieldErrors {
  const lines: number[] = [];
  const onError = (_code: number, _offset: number, _length: number, line: number) => lines.push(line + 1);
  visit(new TextDecoder().decode(bytes), { onError }, { disallowComments: true });
  const importer = lines.length > 0 && importerOf(resolve(callersFolder(), file));
  if (!importer) return [];
  const message =
    `line ${lines[0]}: ${importer} imports this file, so wrangler needs it as plain JSON in UTF-8, ` +
    'without comments or trailing commas';
  return [{ path: '', message }];
}

/** The main module of the Worker in the same folder, if it imports the file. */
function importerOf(path: string): string | null {
  const main = readableWranglerFileIn(dirname(path))?.fields.main;
  if (typeof main !== 'string' || !path.endsWith('.json')) return null;
  try {
    const imports = readFileSync(resolve(dirname(path), main), 'utf8').matchAll(/^import .*?['"](.+?)['"]/gm);
    return [...imports].some(([, name = '']) => basename(name) === basename(path)) ? main : null;
  } catch {
    return null;
  }
}

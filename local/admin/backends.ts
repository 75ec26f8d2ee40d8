// The CLI commands that add, remove, drain, disable or enable one backend. The edge applies each to the current
// configuration, so none undoes another change.

import { jsonEquals } from '../../core/config/values/json.ts';
import { parseOriginUrl } from '../../core/config/values/origin-url.ts';
import type { ConfigChanged, DryRun } from '../../core/control-plane/api/config.ts';
import { plain } from '../../core/support/text/plain-text.ts';
import { type ApiClient, ApiError, type BackendAction, changeQuery } from '../../worker/api/client.ts';
import { faultLines, ifVersion, previewText, throwRefusal } from './config/config.ts';
import { Failure, refuseDotSegments } from './support/failure.ts';
import { type Cli, type Output, show } from './support/output.ts';

export interface ChangeFlags {
  readonly dryRun?: boolean;
  readonly wait?: boolean;
}

export interface BackendFlags extends ChangeFlags {
  readonly weight?: number;
  readonly priority?: number;
  readonly region?: string;
  readonly hostHeader?: string;
  readonly tlsServerName?: string;
}

/** Each conflict means that another change has succeeded. */
const ATTEMPTS_MAX = 100;

function backendNamed(name: string, verb: string) {
  const [pool, id, ...rest] = name.split('/');
  if (!pool || !id || rest.length > 0)
    throw new Failure('usage', `Cannot ${verb} ${JSON.stringify(name)}: name a backend as POOL/BACKEND`);
  refuseDotSegments(pool, id);
  return { pool, id, path: `/v1/pools/${encodeURIComponent(pool)}/backends/${encodeURIComponent(id)}` };
}

export async function setBackend(
  { api, output }: Cli,
  name: string,
  action: BackendAction,
  { wait }: ChangeFlags,
): Promise<void> {
  const { pool, id } = backendNamed(name, action);
  const changed = await api.setBackend(pool, id, action, { wait });
  const effect = action === 'enable' ? await effectOfEnabling(api, pool, id) : EFFECTS[action];
  const delay =
    wait || action === 'enable'
      ? ''
      : 'That takes a moment to apply everywhere: use --wait before you stop the server\n';
  show(output, changed, ({ version }) => `${plain(name)} ${effect} (configuration ${version})\n${delay}`);
}

const EFFECTS = {
  drain: 'gets no new requests except those of sticky sessions',
  disable: 'gets no requests',
};

async function effectOfEnabling(api: ApiClient, pool: string, id: string): Promise<string> {
  const read = await Promise.all([api.config(), api.health()]).catch(() => null);
  if (read === null) return 'is enabled, but its health is unknown';
  const [{ config }, { pools }] = read;
  if (config.pools?.[pool]?.backends?.find((backend) => backend.id === id)?.weight === 0)
    return 'is enabled, but has weight 0';
  const health = pools[pool]?.backends[id];
  return health?.state === 'unhealthy'
    ? `is enabled, but unhealthy: ${plain(health.reason)}`
    : 'takes requests again';
}

/** A trailing slash and the case of the host make no difference. */
function isSameUrl(one: string, other: string): boolean {
  const [a, b] = [parseOriginUrl(one), parseOriginUrl(other)];
  return a.ok && b.ok && jsonEquals({ ...a.url }, { ...b.url });
}

/** The API's PUT also replaces, so it is sent on condition that the version without this id is still current. */
export async function addBackend(
  { api, output }: Cli,
  [name, url]: readonly [string, string],
  { weight, priority, region, hostHeader, tlsServerName, ...flags }: BackendFlags,
): Promise<void> {
  const { pool, id, path } = backendNamed(name, 'add');
  const settings = Object.entries({ id, url, weight, priority, region, hostHeader, tlsServerName });
  const json = Object.fromEntries(settings.filter(([, value]) => value !== undefined));
  const what = `Cannot add ${plain(name)}`;
  for (let attempt = 1; ; attempt++) {
    const { version, config } = await api.config();
    const existing = config.pools?.[pool]?.backends?.find((backend) => backend.id === id);
    if (existing && !(isSameUrl(existing.url, url) && jsonEquals({ ...existing, url }, json)))
      throw new Failure(
        'exists',
        `${what}: it exists with other settings: ${plain(JSON.stringify(existing))}`,
      );
    try {
      const call = {
        method: 'PUT',
        json: existing ?? json,
        query: changeQuery(flags),
        ...ifVersion(version),
      };
      const done = existing ? `No changes. ${plain(name)} exists` : `Added ${plain(name)}`;
      return showResult(output, await api.json(path, call), what, done);
    } catch (error) {
      const isConflict = error instanceof ApiError && error.code === 'version-conflict';
      if (!isConflict || attempt === ATTEMPTS_MAX) throwRefusal(error, what, output);
    }
  }
}

export async function removeBackend({ api, output }: Cli, name: string, flags: ChangeFlags): Promise<void> {
  const { path } = backendNamed(name, 'remove');
  const what = `Cannot remove ${plain(name)}`;
  const result = await api
    .json<ConfigChanged | DryRun>(path, { method: 'DELETE', query: changeQuery(flags) })
    .catch((error: unknown) => throwRefusal(error, what, output));
  showResult(output, result, what, `Removed ${plain(name)}`);
}

function showResult(output: Output, result: ConfigChanged | DryRun, what: string, done: string): void {
  if ('valid' in result && !result.valid)
    throw new Failure('invalid', `${what}:${faultLines(result.errors)}`, result.errors);
  show(output, result, () =>
    'valid' in result ? previewText(result) || 'No changes\n' : `${done} (configuration ${result.version})\n`,
  );
}

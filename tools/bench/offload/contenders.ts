// The caches of the offload lab, each with its defaults and tuned. All three are tuned to do what the first recipe of
// docs/caching.md does.
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { repository } from '../../../local/support/repository.ts';
import { startEdgeProcess } from '../harness/edge-process.ts';
import { type Recipe, type Skipped, startNeighbour } from '../harness/neighbours/neighbour.ts';
import { nginx, varnish } from '../harness/neighbours/recipes.ts';

export interface Cache {
  readonly url: string;
  purgeAll(): Promise<unknown>;
  stop(): Promise<void>;
}

export const ROUTE_TTL_SECONDS = 60;

const poolsOf = (url: string) => ({ web: { backends: [{ id: 'a', url }] } });

/** A test keeps this equal to the guide. */
export const firstRecipe = (origin: string): ConfigDocument => ({
  pools: { web: { ...poolsOf(origin).web, passHost: true } },
  routes: [
    {
      id: 'public',
      pool: 'web',
      request: {
        removeCookies: [
          '_ga',
          '_ga_*',
          '_gid',
          '_gat',
          '_gat_*',
          '_gac_*',
          '_gcl_*',
          '__gads',
          '__gpi',
          '__eoi',
          '_fbp',
          '_fbc',
          '_pk_*',
          '_hjSession_*',
          '_hjSessionUser_*',
          '_uetsid',
          '_uetvid',
          '_clck',
          '_clsk',
          '_ttp',
          'consent',
          'OptanonConsent',
          'OptanonAlertBoxClosed',
        ],
        removeQuery: [
          'utm_*',
          'gclid',
          'gbraid',
          'wbraid',
          'gad_*',
          'fbclid',
          'msclkid',
          'ttclid',
          'srsltid',
          'mc_cid',
          'mc_eid',
          '_gl',
        ],
      },
      cache: {
        enabled: true,
        sessionCookies: ['@common'],
        defaultTtlSeconds: ROUTE_TTL_SECONDS,
        staleWhileRevalidateSeconds: 60,
      },
    },
  ],
});

/** The lab's visitors never mix campaign parameters with others, so the whole query can go. */
const CAMPAIGN = '(utm_[a-z]+|gclid|fbclid|msclkid)=';

/** The lock covers only new pages. For expired ones, nginx's manual has `updating`, and Varnish its default grace. */
const TUNED_NGINX = `proxy_cache_lock on; proxy_cache_valid 200 ${ROUTE_TTL_SECONDS}s; proxy_cache_key $uri$is_args$args;
  proxy_cache_use_stale updating; proxy_cache_background_update on;
  proxy_cache_bypass $cookie_session; proxy_no_cache $cookie_session;
  if ($args ~ "^${CAMPAIGN}") { set $args ""; }`;

const TUNED_VARNISH = `sub vcl_recv {
  if (req.http.Cookie ~ "(^|; )session=") { return (pass); }
  unset req.http.Cookie;
  set req.url = regsub(req.url, "\\?${CAMPAIGN}.*", "");
}`;

async function startRoundel(config: ConfigDocument, checkout: string): Promise<Cache> {
  const { url, api, stop } = await startEdgeProcess({ config, checkout });
  // A strict purge also waits for the copies in memory, which would otherwise be hits for a few more seconds.
  return { url, stop, purgeAll: () => api.purge({ all: true, guarantee: 'strict' }) };
}

async function startNginx(origin: string, tuning = ''): Promise<Cache | Skipped> {
  let files = '';
  const prepare: Recipe['prepare'] = (folder, ...rest) => {
    files = join(folder, 'cache');
    return nginx.prepare(folder, ...rest);
  };
  const started = await startNeighbour({ ...nginx, prepare }, { proxied: [origin], cached: origin, tuning });
  if ('reason' in started) return started;
  // Open-source nginx has no purge command, but treats a deleted file as a miss.
  const purgeAll = async () => {
    for (const name of readdirSync(files)) rmSync(join(files, name), { force: true });
  };
  return { url: started.urls.get('cache') ?? '', stop: started.stop, purgeAll };
}

async function startVarnish(origin: string, tuning = ''): Promise<Cache | Skipped> {
  const started = await startNeighbour(varnish, { proxied: [], cached: origin, tuning });
  if ('reason' in started) return started;
  const url = started.urls.get('cache') ?? '';
  return { url, stop: started.stop, purgeAll: async () => (await fetch(url, { method: 'BAN' })).text() };
}

export type ContenderName =
  | `${'Roundel' | 'other'}, ${'cache.enabled' | 'first recipe'}`
  | `${'nginx' | 'Varnish'}, ${'default' | 'tuned'}`;

export interface Contender {
  readonly name: ContenderName;
  start(origin: string): Promise<Cache | Skipped>;
}

/** `other`: another checkout, which is only shown. */
export function contendersOf(other: string | null): Record<'defaults' | 'tuned', Contender[]> {
  const roundel = (setup: 'cache.enabled' | 'first recipe', configOf: (origin: string) => ConfigDocument) =>
    (other === null ? [repository] : [repository, other]).map(
      (checkout, i): Contender => ({
        name: `${i === 0 ? 'Roundel' : 'other'}, ${setup}`,
        start: (origin) => startRoundel(configOf(origin), checkout),
      }),
    );
  const routes = [{ id: 'all', pool: 'web', cache: { enabled: true } }];
  return {
    defaults: [
      ...roundel('cache.enabled', (origin) => ({ pools: poolsOf(origin), routes })),
      { name: 'nginx, default', start: startNginx },
      { name: 'Varnish, default', start: startVarnish },
    ],
    tuned: [
      ...roundel('first recipe', firstRecipe),
      { name: 'nginx, tuned', start: (origin) => startNginx(origin, TUNED_NGINX) },
      { name: 'Varnish, tuned', start: (origin) => startVarnish(origin, TUNED_VARNISH) },
    ],
  };
}

// The `routeDefaults` of generated sites. The generator makes the routes as they are meant, and the oracle checks
// against those. The product gets only their differences from the defaults, so it is right only if it merges as
// documented.
import type { Dice } from './dice.ts';
import type { Route } from './types.ts';
import { ACCOUNTS, USERS } from './users.ts';

type Fields = Record<string, unknown>;

/** Sites with consecutive seeds share a configuration, and so its defaults. */
const SITES_AT_ONCE = 40;
export const groupOf = (seed: number): number => Math.floor((seed - 1) / SITES_AT_ONCE);

const [user1, , user3, user4] = USERS;
const SECTIONS = ['request', 'response', 'cache'] as const;
const FORWARDING = ['pool', 'split', 'mirror'];

const DEFAULTS: readonly Fields[] = [
  {
    pool: 'fetch',
    deny: [user4.network],
    cache: { enabled: true, defaultTtlSeconds: 3_600, key: { query: { exclude: ['utm_*'] } } },
    // Each route has its own, in lower case.
    response: { setHeaders: { 'X-Route': 'none' } },
  },
  {
    mirror: { pool: 'mirror', unsafeMethods: true },
    basicAuth: { users: ACCOUNTS },
    request: { removeHeaders: ['X-La*'], setHeaders: { 'x-site': 'all' }, removeCookies: ['theme'] },
    cache: { enabled: true, maxTtlSeconds: 7_200 },
  },
  {
    split: [{ pool: 'canary', weight: 50 }],
    allow: [user1.network, user3.network],
    rateLimit: { requests: 5, windowSeconds: 86_400, scope: 'edge' },
    cors: { origins: ['https://app.test'], credentials: true },
    cache: { enabled: true, shareWithCookies: true },
  },
];

export const defaultsOf = (seed: number): Fields => DEFAULTS[groupOf(seed) % DEFAULTS.length] ?? {};

const isObject = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

const inheritedBy = ({ respond }: Route, defaults: Fields): Fields =>
  Object.fromEntries(Object.entries(defaults).filter(([name]) => !(respond && FORWARDING.includes(name))));

/** Gives the route some of the defaults that it has no value for. */
export function inheritSome(route: Route, defaults: Fields, { chance }: Dice): void {
  const take = (own: object, given: unknown) => {
    for (const [name, value] of Object.entries(given ?? {})) {
      if (!(name in own) && chance(0.2)) Object.assign(own, { [name]: value });
    }
  };
  take(route, inheritedBy(route, defaults));
  for (const section of SECTIONS) take(route[section], defaults[section]);
}

/** The route as its author would write it under these defaults. */
export const writtenRoute = (route: Route, defaults: Fields): Fields =>
  difference({ ...route }, inheritedBy(route, defaults));

function difference(meant: Fields, inherited: Fields): Fields {
  const written: Fields = {};
  const names = Object.keys(meant).map((name) => name.toLowerCase());
  for (const name of Object.keys(inherited)) if (!names.includes(name.toLowerCase())) written[name] = null;
  for (const [name, value] of Object.entries(meant)) {
    const given = inherited[name];
    if (JSON.stringify(value) === JSON.stringify(given)) continue;
    written[name] = isObject(value) && isObject(given) ? difference(value, given) : value;
  }
  return written;
}

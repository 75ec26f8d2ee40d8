// The content of every generated site: the same kinds of page in each directory.
import { IDENTITY_HEADER, KEY_HEADERS, TENANT_HEADER } from './credential-names.ts';
import { SHORT_TTL } from './timeline.ts';

interface Kind {
  readonly name: string;
  readonly status?: number;
  readonly headers: Readonly<Record<string, string>>;
  /** Request headers from which the page takes its user. `signature` stands for a signed URL. */
  readonly personalBy?: readonly string[];
  readonly setsCookie?: boolean;
  readonly lacksEtag?: boolean;
  /** Its body and ETag are the same for all requests of one user, or of nobody. Only a header has the mark. */
  readonly isStable?: boolean;
}

export interface Resource extends Kind {
  /** Percent-encoded, as the site links to it. */
  readonly path: string;
  readonly directory: string;
}

const FRESH = { 'cache-control': 'max-age=3600' };
/** Stale on arrival, so a hit starts a background refresh without any waiting. */
const STALE = { 'cache-control': 'max-age=1, stale-while-revalidate=3600', age: '5' };
const BOTH = ['cookie', 'authorization'];
const ANY = [...BOTH, ...KEY_HEADERS, TENANT_HEADER, IDENTITY_HEADER, 'signature'];
const short = (more = '') => ({ 'cache-control': `max-age=${SHORT_TTL}${more}` });

const EXPIRING_KINDS: readonly Kind[] = [
  { name: 'product', headers: short() },
  { name: 'notice', headers: short(), lacksEtag: true },
  { name: 'article', headers: short(', stale-while-revalidate=3600') },
  { name: 'menu', headers: { ...short(), vary: 'x-lang' } },
  { name: 'stock', headers: short(', stale-if-error=60') },
  { name: 'review', headers: short(', stale-if-error=3600') },
  { name: 'price', headers: short(', must-revalidate') },
];

/** Personal, and safe only as long as every request reaches the origin. */
const NEVER_FRESH_KINDS: readonly Kind[] = Object.entries({
  dashboard: 'public, max-age=0',
  settings: 'public',
  history: 's-maxage=0',
  basket: 'max-age=0, stale-if-error=3600',
  wishlist: 'max-age=0, stale-while-revalidate=3600',
}).map(([name, directives]) => ({ name, headers: { 'cache-control': directives }, personalBy: ANY }));

/** Those that behave the same in every period. */
const LASTING_KINDS: readonly Kind[] = [
  { name: 'page', headers: FRESH },
  { name: 'a%20b+c.txt', headers: FRESH },
  { name: 'translated', headers: { ...FRESH, vary: 'x-lang' } },
  { name: 'news', headers: STALE },
  { name: 'moved', status: 301, headers: FRESH },
  { name: 'login', headers: FRESH, setsCookie: true },
  // As in WordPress, these two are personal and have no Cache-Control.
  { name: 'post', headers: {}, personalBy: ANY },
  { name: 'draft', headers: { 'last-modified': 'Wed, 01 Jan 2020 00:00:00 GMT' }, personalBy: ANY },
  { name: 'profile', headers: { 'cache-control': 'max-age=0' }, personalBy: ANY },
  { name: 'orders', headers: { 'cache-control': 'no-cache' }, personalBy: ANY },
  { name: 'cart', headers: { vary: 'cookie' }, personalBy: ANY },
  { name: 'account', headers: { ...FRESH, vary: 'cookie, authorization' }, personalBy: BOTH },
  { name: 'feed', headers: { ...STALE, vary: 'cookie, authorization' }, personalBy: BOTH },
  { name: 'inbox', headers: { 'cache-control': 'private, max-age=3600' }, personalBy: ANY },
  { name: 'api', headers: FRESH, personalBy: ['authorization', IDENTITY_HEADER] },
];

const STABLE_KINDS: readonly Kind[] = [
  { name: 'about', headers: {} },
  { name: 'terms', headers: short() },
  { name: 'style.css', headers: short() },
  // As in Datasette, the TTL is meant for the user's browser. Only the rules for cookies keep these private.
  { name: 'table', headers: short(), personalBy: ANY },
  { name: 'avatar.png', headers: short(), personalBy: ANY },
].map((kind) => ({ ...kind, isStable: true }));

const KINDS = [...LASTING_KINDS, ...EXPIRING_KINDS, ...NEVER_FRESH_KINDS, ...STABLE_KINDS];

const namesOf = (kinds: readonly Kind[]) => kinds.map(({ name }) => name);
export const LASTING = namesOf(LASTING_KINDS);
export const EXPIRING = namesOf(EXPIRING_KINDS);
export const STABLE = namesOf(STABLE_KINDS);
export const NEVER_FRESH = namesOf(NEVER_FRESH_KINDS);

export const DIRECTORIES = ['/admin/', '/admin/help/', '/Reports/', '/caf%C3%A9/', '/@team/', '/pub/'];

export const RESOURCES: readonly Resource[] = DIRECTORIES.flatMap((directory) =>
  KINDS.map((kind) => ({ ...kind, directory, path: directory + kind.name })),
);

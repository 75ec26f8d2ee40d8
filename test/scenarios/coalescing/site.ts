// The pages and visitors that the scenarios are made of.
import type { HeaderMap, OriginRequest, Reply, Visit } from '../scenario.ts';

/** Longer than any layout's allowance, so that waiting for one fetch too many shows. */
export const RENDER_MS = 800;
/** With the allowance of one isolate, this is the two seconds that a fetch that is of no use may add to a wait. */
export const PATIENCE_MS = 1_800;
/** A fetch that the origin has passed over is duplicated after this time. Without that evidence, it runs until its timeout. */
export const STUCK_MS = 4_500;
export const TIMEOUT_MS = 60_000;
export const NEVER_MS = 3_600_000;

export const page = (takesMs = RENDER_MS, headers: HeaderMap = {}, content = 'page'): Reply => ({
  status: 200,
  headers: { 'cache-control': 'max-age=600', 'cache-tag': 'page', ...headers },
  content,
  takesMs,
});

/** Its content names the visitor, so it is wrong for any other. */
export const personal = (request: OriginRequest, takesMs = RENDER_MS, headers: HeaderMap = {}): Reply =>
  page(takesMs, { ...headers, 'cache-control': 'private, no-store' }, `for-${request.headers['user-agent']}`);

export const redirect = (request: OriginRequest, takesMs = RENDER_MS, headers: HeaderMap = {}): Reply => ({
  ...personal(request, takesMs),
  status: 302,
  headers: { location: '/elsewhere', ...headers },
});

export const isSignedIn = ({ headers }: OriginRequest): boolean =>
  headers.cookie?.includes('session=') === true;
export const isGerman = ({ headers }: OriginRequest): boolean => headers['accept-language'] === 'de';

/** `id` differs between the visitors of a scenario. */
export type Client = (id: string) => Omit<Visit, 'atMs'>;

export const anonymous: Client = () => ({});
/** The only pages that are stored for a client with a credential, or with a cookie that the cache does not ignore. */
export const PUBLIC = { 'cache-control': 'public, max-age=600' };

export const tracked: Client = (id) => ({ headers: { cookie: `_ga=${id}` } });
export const signedIn: Client = (id) => ({ headers: { cookie: `_ga=${id}; session=${id}` } });
export const authorized: Client = (id) => ({ headers: { authorization: `Bearer ${id}` } });
export const english: Client = () => ({ headers: { 'accept-language': 'en' } });
export const german: Client = () => ({ headers: { 'accept-language': 'de' } });
export const range: Client = () => ({ headers: { range: 'bytes=101-200' } });
export const head: Client = () => ({ method: 'HEAD' });
export const reload: Client = () => ({ headers: { 'cache-control': 'max-age=0' } });

export const times = (count: number, fromMs: number, everyMs: number): number[] =>
  Array.from({ length: count }, (_, i) => fromMs + i * everyMs);

export const crowd = (count: number, client: Client, fromMs = 0, everyMs = 20): Visit[] =>
  times(count, fromMs, everyMs).map((atMs, i) => ({ atMs, ...client(`${fromMs}.${i}`) }));

export const one = (client: Client, atMs: number, more: Partial<Visit> = {}): Visit => ({
  atMs,
  ...client(`${atMs}`),
  ...more,
});

// The pages of the offload lab's slow site: how long each takes to render, and who is redirected.

export const HOME = '/slow/';
export const ACCOUNT = '/slow/account';
/** Popular pages expire twice in a run. */
export const SLOW_TTL_SECONDS = 15;

export const PAGE_TYPES = ['fast page', 'slow page', 'home', 'redirect', 'account'] as const;
export type PageType = (typeof PAGE_TYPES)[number];

export interface Page {
  readonly type: PageType;
  readonly renderMs: number;
}

/** Every fifth page takes one of these times, in turn. */
const SLOW_MS = [300, 3_000, 500, 1_000, 2_000];
/** Has so much data that the account page takes longer. */
const HEAVY_USER = 'user-0';

export function slowPageOf(path: string, language: string, user: string | undefined): Page {
  if (path === HOME) return { type: language === 'en' ? 'home' : 'redirect', renderMs: 500 };
  if (path === ACCOUNT) return { type: 'account', renderMs: user === HEAVY_USER ? 3_000 : 300 };
  const rank = Number(/\/page\/(\d+)$/.exec(path)?.[1]);
  if (rank % 5 !== 1) return { type: 'fast page', renderMs: 50 };
  return { type: 'slow page', renderMs: SLOW_MS[Math.floor(rank / 5) % SLOW_MS.length] as number };
}

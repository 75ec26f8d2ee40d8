// Hash routing: the view that the page's URL names after its "#", as in `#pools/shop/a`.
import type { Rights } from '../api/rights.ts';

export const VIEWS = {
  overview: 'Overview',
  traffic: 'Traffic',
  pools: 'Pools',
  cache: 'Cache',
  data: 'Data',
  shards: 'Shards',
  configuration: 'Configuration',
  explain: 'Explain',
} as const;

export type View = keyof typeof VIEWS;

export interface PageRoute {
  readonly view: View;
  /** The selection within the view, as free text. */
  readonly chosen: readonly string[];
}

export const linkTo = (view: View, ...chosen: readonly (string | number)[]): string =>
  `#${[view, ...chosen.map((one) => encodeURIComponent(one))].join('/')}`;

/** An unknown view falls back to the overview. */
export function parseRoute(hash: string): PageRoute {
  const [view = '', ...chosen] = hash.replace(/^#/, '').split('/');
  if (!Object.hasOwn(VIEWS, view)) return { view: 'overview', chosen: [] };
  return { view: view as View, chosen: chosen.map(decoded) };
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** The views that these rights allow. */
export function viewsFor({ mayRead, mayPurge, mayUseData }: Rights): View[] {
  return (Object.keys(VIEWS) as View[]).filter((view) => {
    if (view === 'data') return mayUseData;
    return mayRead || (view === 'cache' && mayPurge);
  });
}

/**
 * The link to the view that shows a problem, by its subject: `POOL/BACKEND`, `POOL`, `shard-N`, `cache`, `load`,
 * `traffic` or `config`. Null for any other.
 */
export function linkOfSubject(subject: string, pools: readonly string[]): string | null {
  const [pool = '', ...backend] = subject.split('/');
  if (pools.includes(pool))
    return linkTo('pools', ...[pool, backend.join('/')].filter((part) => part !== ''));
  const shard = /^shard-(\d+)$/.exec(subject)?.[1];
  if (shard !== undefined) return linkTo('shards', shard);
  if (subject === 'cache' || subject === 'load') return linkTo('shards');
  if (subject === 'traffic') return linkTo('traffic');
  return subject === 'config' ? linkTo('configuration') : null;
}

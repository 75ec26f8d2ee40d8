// The visitors of the offload lab: a seeded sequence of requests as a public site gets them.
import { type Random, seededRandom } from '../../../core/random.ts';
import { dueTimes } from '../load/arrivals.ts';
import { zipf } from '../load/workload.ts';
import { ACCOUNT, HOME } from './slow-pages.ts';

export const KINDS = ['plain', 'campaign', 'reload', 'signed-in', 'bot', 'poller', 'crowd'] as const;
export type Kind = (typeof KINDS)[number];

export interface Visit {
  readonly kind: Kind;
  /** The path, and perhaps a query. */
  readonly target: string;
  readonly headers: Readonly<Record<string, string>>;
}

/** What happens between two purges: a crowd arrives at once, and then the others one by one. */
export interface Period {
  /** The first period of a site needs no purge. */
  readonly isAfterPurge: boolean;
  readonly crowd: readonly Visit[];
  readonly visits: readonly Visit[];
}

export interface Arrival extends Visit {
  /** From the start of the run. */
  readonly dueMs: number;
}

const ARRIVALS_PER_SECOND = 40;
const PAGES = 300;
const CROWD = 30;
const USERS = 20;
const ZSTD = 'gzip, deflate, br, zstd';
const BROTLI = 'gzip, deflate, br';
const GERMAN = 'de-DE,de;q=0.9,en;q=0.8';
const CODINGS = [ZSTD, BROTLI, 'gzip, deflate', 'gzip', 'gzip, br'];

const BROWSERS = [
  [0.26, 'Chrome/131 (Windows)', ZSTD, 'en-US,en;q=0.9'],
  [0.2, 'Chrome/131 (Android)', ZSTD, 'en-US,en;q=0.9'],
  [0.18, 'Safari/18 (iPhone)', BROTLI, 'en-US,en;q=0.9'],
  [0.08, 'Safari/17 (Macintosh)', BROTLI, 'en-GB,en;q=0.9'],
  [0.07, 'Edge/131 (Windows)', ZSTD, GERMAN],
  [0.07, 'Firefox/133 (Windows)', ZSTD, 'en-US,en;q=0.5'],
  [0.05, 'SamsungBrowser/25 (Android)', BROTLI, GERMAN],
  [0.04, 'Chrome/90 (Android WebView)', 'gzip, deflate', 'fr-FR,fr;q=0.9'],
  [0.03, 'App/4 (Android)', 'gzip', 'en-US,en;q=0.9'],
  [0.02, 'App/4 (iPhone)', 'gzip, br', 'en-GB,en;q=0.9'],
] as const;
const BROWSER_SHARES = BROWSERS.map(([share]) => share);
/** In the order of `KINDS`. */
const KIND_SHARES = [0.65, 0.1, 0.04, 0.13, 0.03, 0.05];
const PAGE_SHARES = zipf(PAGES, 1.1);

/** Pages never change, so a client that has seen one knows its ETag. */
export const etagOf = (...identity: readonly string[]): string => `W/"${identity.join(':')}"`;

export const languageOf = (acceptLanguage = 'en'): string => acceptLanguage.slice(0, 2);

function draw(shares: ArrayLike<number>, random: Random): number {
  let rest = random.next();
  for (let i = 0; i < shares.length; i++) {
    rest -= shares[i] as number;
    if (rest < 0) return i;
  }
  return 0;
}

function visitOf(root: string, kind: Kind, random: Random): Visit {
  const below = (count: number) => Math.floor(random.next() * count);
  const path = `${root}/page/${kind === 'crowd' ? 0 : draw(PAGE_SHARES, random)}`;
  if (kind === 'bot') return { kind, target: path, headers: { 'user-agent': 'Scraper/1.0' } };
  if (kind === 'poller') {
    const target = `${root}/feed/${below(3)}`;
    const headers = { 'user-agent': 'FeedReader/2', 'accept-encoding': CODINGS[below(5)] as string };
    return { kind, target, headers: { ...headers, 'if-none-match': etagOf(target, 'en') } };
  }
  const [, agent, codings, languages] = BROWSERS[draw(BROWSER_SHARES, random)] ?? BROWSERS[0];
  const cookies = [
    random.next() < 0.7 && `_ga=GA1.1.${below(1e9)}`,
    random.next() < 0.3 && `_fbp=fb.1.${below(1e9)}`,
    random.next() < 0.5 && `consent=${below(4)}`,
    kind === 'signed-in' && `session=user-${below(USERS)}`,
  ].filter(Boolean);
  const headers: Record<string, string> = {
    'user-agent': agent,
    'accept-encoding': codings,
    'accept-language': languages,
    ...(cookies.length > 0 && { cookie: cookies.join('; ') }),
  };
  if (kind === 'reload') {
    const soft = { 'cache-control': 'max-age=0', 'if-none-match': etagOf(path, 'en') };
    Object.assign(headers, random.next() < 0.75 ? soft : { 'cache-control': 'no-cache', pragma: 'no-cache' });
  }
  const campaigns = [
    `utm_source=mail&utm_campaign=c${below(5)}`,
    `gclid=${below(1e9)}`,
    `fbclid=${below(1e9)}`,
  ];
  return { kind, target: kind === 'campaign' ? `${path}?${campaigns[below(3)]}` : path, headers };
}

/** All paths begin with `root`, so that several sites can share a cache. */
export function periodsOf(root: string, seed: number, periods: number, visits: number): Period[] {
  const random = seededRandom(seed);
  return Array.from({ length: periods }, (_, index) => ({
    isAfterPurge: index > 0,
    crowd: Array.from({ length: CROWD }, () => visitOf(root, 'crowd', random)),
    visits: Array.from({ length: visits }, () =>
      visitOf(root, KINDS[draw(KIND_SHARES, random)] as Kind, random),
    ),
  }));
}

/** The visitors of the slow site, who arrive independently of each other. */
export function arrivalsOf(seed: number, durationMs: number): Arrival[] {
  // With the same seed, a visitor would depend on the gap before it.
  const random = seededRandom(seed + 1);
  const arrivals: Arrival[] = [];
  for (const dueMs of dueTimes({ perSecond: ARRIVALS_PER_SECOND, seed })) {
    if (dueMs > durationMs) break;
    arrivals.push({ ...slowVisitOf(random), dueMs });
  }
  return arrivals;
}

function slowVisitOf(random: Random): Visit {
  const visit = visitOf('/slow', KINDS[draw(KIND_SHARES, random)] as Kind, random);
  if (visit.kind === 'signed-in' && random.next() < 0.5) return { ...visit, target: ACCOUNT };
  if (visit.kind !== 'plain' || random.next() >= 0.3) return visit;
  const abroad = random.next() < 0.3 && { 'accept-language': GERMAN };
  return { ...visit, target: HOME, headers: { ...visit.headers, ...abroad } };
}

/** 150 clients of one page with five values of `Accept-Encoding`, all of which accept gzip. */
export function stampede(isAfterPurge: boolean): Period {
  const clients = CODINGS.map((codings) => ({ 'accept-encoding': codings }));
  const visits = clients.map((headers): Visit => ({ kind: 'crowd', target: '/news', headers }));
  return { isAfterPurge, crowd: Array.from({ length: 30 }, () => visits).flat(), visits: [] };
}

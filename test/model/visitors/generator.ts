// Generates a site from a seed: its origin, pool and files, its ordinary visitors, and the odd clients among them.
import { SLICE_BYTES } from '../../../core/cache/storing/slices.ts';
import { type Dice, diceOf } from '../dice.ts';
import type { HeaderMap } from '../types.ts';
import {
  DOWNLOAD,
  ODD_CLIENTS,
  ODD_KINDS,
  type Oddity,
  type OddKind,
  TRANSFER_KINDS,
  UPLOAD_PATHS,
} from './odd-clients.ts';
import { FORM_PATH, TTL_SECONDS } from './replies.ts';
import type { OriginTraits, Phase, Resource, Site, Step, Transfer, VisitorRequest } from './types.ts';

export const EDGES = [0, 1];

const OBJECT_BYTES_MAX = 400_000;
/** Two of five sites cache all but their smallest files in slices. The largest then have two. */
const WITH_SLICES = { maxObjectBytes: 800, maxSlicedBytes: DOWNLOAD.bytes };
const TWO_SLICES_BYTES = SLICE_BYTES + 150_000;

/** Cloudflare caches some of these extensions by default, and compresses some of these types. */
const FILES = [
  ['/index.html', 'text/html', [300, 6_000]],
  ['/news/feed.xml', 'text/xml', [2_000]],
  ['/assets/app.js', 'text/javascript', [900, 20_000]],
  ['/assets/site.css', 'text/css', [3_000]],
  ['/api/prices.json', 'application/json', [400]],
  ['/photos/beach.jpg', 'image/jpeg', [5_000, 70_000]],
  ['/docs/manual.pdf', 'application/pdf', [9_000, 300_000]],
  ['/films/trailer.mp4', 'video/mp4', [40_000, 300_000, OBJECT_BYTES_MAX + 1]],
  ['/files/archive.zip', 'application/zip', [1_000, 140_000]],
] as const;

const BROWSERS: readonly HeaderMap[] = [
  {
    'user-agent': 'Firefox',
    accept: '*/*',
    'accept-encoding': 'gzip, deflate, br',
    'accept-language': 'en-US',
  },
  { 'user-agent': 'Safari', accept: '*/*', 'accept-encoding': 'gzip, deflate', 'accept-language': 'de-DE' },
];

/** No client but a scraper sends more requests in a phase, even if the edge adds one of its own. */
const LIMIT = 4;
/** Visitors who come at once, and should share one fetch. */
const CROWD = 5;

export function generateSite(seed: number): Site {
  const dice = diceOf(seed);
  const { pick, chance } = dice;
  // Consecutive seeds go through all kinds, so that a short run has each.
  const kinds = [ODD_KINDS[seed % ODD_KINDS.length] as OddKind, pick(ODD_KINDS)] as const;
  const isSliced = seed % 5 < 2;
  const drawn = originOf(dice, kinds);
  const origin: OriginTraits = isSliced
    ? { ...drawn, validator: 'etag', isChunked: false, ranges: drawn.ranges === '200' ? '200' : '206' }
    : drawn;
  const cache = {
    enabled: chance(0.95),
    ...(isSliced ? WITH_SLICES : { maxObjectBytes: OBJECT_BYTES_MAX }),
    ...(chance(0.4) && { defaultTtlSeconds: TTL_SECONDS.short }),
    ...(chance(0.25) && { staleWhileRevalidateSeconds: TTL_SECONDS.long }),
  };
  const first = Math.floor(FILES.length * pick([0, 0.2, 0.4, 0.6, 0.8]));
  const resources = [first, (first + pick([1, 3, 5])) % FILES.length].map((index): Resource => {
    const [path, contentType, sizes] = FILES[index] ?? FILES[0];
    const ttl = pick(['short', 'short', 'short', 'long', 'none']);
    // Who gets a new version first depends on the order of requests if stale responses are served.
    const changes = ttl === 'short' && cache.staleWhileRevalidateSeconds === undefined && chance(0.3);
    const bytes = pick(sizes);
    return {
      path,
      contentType,
      bytes: isSliced && bytes >= 300_000 ? TWO_SLICES_BYTES : bytes,
      ttl,
      changes,
    };
  });
  const pool = {
    backends: pick([2, 2, 3]),
    passHost: chance(0.3),
    // Whether a visitor gets the fallback pool in an outage depends on how many requests have failed before.
    hasFallback: origin.outage === null && chance(0.5),
    hasCircuitBreaker: chance(0.3),
    hasHealthChecks: chance(0.1),
  };
  const requests = new Requests(dice);
  const [target, other] = resources as [Resource, Resource];
  const step = requests.step.bind(requests);
  const [main, second] = kinds;
  const steps: Record<Phase, Step[]> = {
    cold: [step(target, chance(0.6) ? main : null, chance(0.2)), step(other, pick(kinds))],
    fresh: [step(target, main), step(target, main), step(target, main), step(other, second)],
    busy: [chance(0.5) ? step(target, null) : requests.form()],
    stale: [step(target, main, chance(0.2)), step(pick(resources), pick(kinds))],
    outage: origin.outage === null ? [] : [step(target, pick(['bot', 'hotlink'])), step(other, pick(kinds))],
  };
  return { seed, origin, pool, cache, resources, steps, transfers: requests.transfers(seed) };
}

function originOf({ pick, chance }: Dice, kinds: readonly OddKind[]): OriginTraits {
  const isProbed = kinds.includes('range probe');
  const compresses = chance(isProbed ? 0.25 : 0.5);
  return {
    ranges: pick(isProbed ? ['200', '200', '200', '206', '206', 'ignored'] : ['206', '200', 'ignored']),
    validator: pick(['etag', 'etag', 'last-modified', 'none']),
    compresses,
    isChunked: chance(0.25),
    vary: [
      ...(compresses || chance(0.3) ? ['Accept-Encoding'] : []),
      ...(chance(0.2) ? ['Accept-Language'] : []),
      ...(chance(0.15) ? ['Cookie'] : []),
    ],
    refusal: pick([403, 403, 403, 404, 401, 400, 410, 451, 302]),
    unacceptable: pick([null, 400, 406]),
    limit: kinds.includes('scraper') || chance(0.2) ? LIMIT : null,
    timeout: pick(['close', 'reset', null]),
    outage: chance(0.35) ? pick([500, 503, 'reset']) : null,
  };
}

/** Makes the requests of one site. */
class Requests {
  readonly #dice: Dice;
  readonly #browsers: readonly HeaderMap[];
  #count = 0;

  constructor(dice: Dice) {
    this.#dice = dice;
    this.#browsers = dice.chance(0.3) ? BROWSERS : [dice.pick(BROWSERS)];
  }

  /** Each request has a client of its own, unless `changes` names the address. */
  #request(kind: string, path: string, changes: Partial<VisitorRequest> = {}): VisitorRequest {
    const { pick } = this.#dice;
    const id = ++this.#count;
    const [address, edge, headers] = [`203.0.113.${id}`, pick(EDGES), pick(this.#browsers)];
    return { id, kind, address, edge, method: 'GET', path, headers, ...changes };
  }

  step(resource: Resource, kind: OddKind | null, isCrowd = false): Step {
    const visit = this.#request('ordinary', resource.path);
    const others = Array.from({ length: isCrowd ? CROWD - 1 : 0 }, () =>
      this.#request('ordinary', resource.path, { headers: visit.headers }),
    );
    const visits = [visit, ...others];
    if (kind === null) return { odd: [], visits, overlap: null };
    const { chance } = this.#dice;
    const isScraper = kind === 'scraper';
    const odd = Array.from({ length: isScraper ? 2 : 1 }, () => {
      const oddity: Oddity = ODD_CLIENTS[kind](this.#dice, resource);
      const entries = Object.entries({ ...visit.headers, ...oddity.headers });
      return this.#request(kind, resource.path, {
        ...oddity,
        headers: Object.fromEntries(entries.filter(([, value]) => value !== undefined)) as HeaderMap,
        ...(isScraper && { address: '198.51.100.1' }),
      });
    });
    return {
      odd,
      visits,
      overlap: kind === 'impatient reader' ? 'body' : isCrowd || chance(0.2) ? 'head' : null,
    };
  }

  form(): Step {
    const visit = this.#request('ordinary', FORM_PATH, { method: 'POST', bodyBytes: 200 });
    return { odd: [], visits: [visit], overlap: null };
  }

  /** Seven and the number of odd kinds have no common divisor, so all pairs occur. */
  transfers(seed: number): Transfer[] {
    const { pick, chance } = this.#dice;
    const kind = TRANSFER_KINDS[seed % 7];
    if (!kind) return [];
    const isUpload = kind.direction === 'upload';
    const name = `${kind.interruption} of ${isUpload ? 'an upload' : 'a download'}`;
    const [path, edge] = [isUpload ? pick(UPLOAD_PATHS) : DOWNLOAD.path, pick(EDGES)];
    // One client can get a backend blamed. It takes a crowd to eject them all, which costs megabytes for each download.
    const clients = chance(isUpload ? 0.3 : 0.04) ? 12 : 1;
    return Array.from({ length: clients }, (_, n) => {
      const request = isUpload
        ? this.#request(name, path, { edge, method: 'POST', ...(chance(0.7) && { bodyBytes: 100_000 }) })
        : this.#request(name, `${path}?mirror=${n}`, { edge });
      return { ...kind, request, resets: chance(0.5) };
    });
  }
}

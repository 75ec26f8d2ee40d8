// Generates the requests of a site with warm caches. Hours of traffic would take too long to play, so its history is
// reduced to the requests whose copies would still be there, and these are played within a minute.
import { seededRandom } from '../../../core/random.ts';
import { GRAIN_MS, isolatesFor, zipfShares } from '../../cost/meter/geography.ts';
import type { WorldRequest, WorldRun } from '../../cost/meter/world-protocol.ts';
import { chooser, type Established, type Page, type Site, urlOf } from './traffic.ts';

/** Assumed, since Cloudflare publishes neither: when an idle isolate ends, and how long one lasts on average. */
const IDLE_MS = 600_000;
const LIFE_MS = 3_600_000;
const REPLAY_MS = 60_000;
const ASSET: Page = { maxAge: 86_400, bytes: 2_000, takesMs: 10 };
const [COMMON_ASSETS, OWN_ASSETS] = [12, 3];
/** An isolate that outlasts the history keeps this many requests in any case, so that its code is warm. */
const WARMING_REQUESTS = 5;

interface Visit {
  readonly atMs: number;
  readonly isolate: number;
  readonly center: number;
  readonly page: number;
}

export function establishedRunOf(site: Site, established: Established, seed: number): WorldRun {
  const { pages, warmUpSeconds, seconds } = site;
  const { staleSeconds, hasAssets, rival, isPlaced } = established;
  const fromMs = REPLAY_MS + 1_000 * warmUpSeconds;
  const untilMs = fromMs + 1_000 * seconds;
  const files = [
    ...pages,
    ...new Array<Page>(hasAssets ? COMMON_ASSETS + OWN_ASSETS * pages.length : 0).fill(ASSET),
  ];
  const urls = files.map(urlOf);
  const assetsOf = (page: number): number[] =>
    Array.from(
      { length: hasAssets ? COMMON_ASSETS + OWN_ASSETS : 0 },
      (_, i) => pages.length + i + (i < COMMON_ASSETS ? 0 : OWN_ASSETS * page),
    );
  const { visits, centers } = visitsOf(site, established, untilMs, seed);
  const played = visits.filter(({ atMs }) => atMs >= REPLAY_MS);
  const survivors = new Map(played.map(({ isolate }) => [isolate, 0]));
  const copies = new Set<string>();
  const replayed: WorldRequest[] = [];
  const { next } = seededRandom(seed);
  for (const { atMs, isolate, center, page } of visits.slice(0, visits.length - played.length).reverse()) {
    for (const file of [page, ...assetsOf(page)]) {
      const kept = survivors.get(isolate);
      const holder = kept === undefined ? center : isolate;
      const lasts = atMs + 1_000 * ((files[file] as Page).maxAge + staleSeconds) >= untilMs;
      if ((!lasts || copies.has(`${holder} ${file}`)) && (kept ?? Infinity) >= WARMING_REQUESTS) continue;
      copies.add(`${holder} ${file}`).add(`${center} ${file}`);
      if (kept !== undefined) survivors.set(isolate, kept + 1);
      replayed.push([1_000 * Math.floor((next() * REPLAY_MS) / 1_000), holder, file, 0]);
    }
  }
  const views = pages.map((page, i) => ({
    url: urlOf(page, i),
    assets: assetsOf(i).map((file) => urls[file] as string),
  }));
  return {
    seed,
    centers,
    targets: [...urls.map((url) => ({ url })), ...(hasAssets ? views : [])].map((one) => ({
      method: 'GET',
      ...one,
    })),
    visits: [
      ...replayed.sort(([a], [b]) => a - b),
      ...played.map(
        ({ atMs, isolate, page }): WorldRequest => [atMs, isolate, page + (hasAssets ? urls.length : 0), 0],
      ),
    ],
    fromMs,
    untilMs,
    rival,
    isPlaced,
  };
}

/** The isolate with a data center's number gets no visits. In the replay it stands for those that have ended there. */
function visitsOf(site: Site, { historySeconds, hasAssets }: Established, untilMs: number, seed: number) {
  const random = seededRandom(seed);
  const shares = zipfShares(site.dataCenters);
  const [nextCenter, nextPage] = [chooser(shares, random), chooser(zipfShares(site.pages.length), random)];
  const gapMs = (1_000 * (hasAssets ? 1 + COMMON_ASSETS + OWN_ASSETS : 1)) / site.rps;
  const centers = [...shares.keys()];
  const running = new Map<string, { isolate: number; endsAt: number; lastAt: number; served: number }>();
  const visits: Visit[] = [];
  for (let t = REPLAY_MS - 1_000 * historySeconds; t < untilMs; t += -gapMs * Math.log(1 - random.next())) {
    const [center, page, lifeMs] = [nextCenter(), nextPage(), 2 * LIFE_MS * random.next()];
    const slot = `${center} ${Math.floor(random.next() * isolatesFor(site.rps * (shares[center] as number)))}`;
    let own = running.get(slot);
    if (!own || own.served === site.isolateRequests || t > Math.min(own.endsAt, own.lastAt + IDLE_MS))
      own = { isolate: centers.push(center) - 1, endsAt: t + lifeMs, lastAt: t, served: 0 };
    running.set(slot, { ...own, lastAt: t, served: own.served + 1 });
    visits.push({ atMs: GRAIN_MS * Math.floor(t / GRAIN_MS), isolate: own.isolate, center, page });
  }
  return { visits, centers };
}

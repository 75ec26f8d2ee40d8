// When a user's own settings demand that a backend gets no requests. Each case needs evidence from the origin's side.
import type { Fetch, History, ProxyEvent } from '../model/history.ts';
import type { Settings } from '../model/settings.ts';
import { isWithin, type Site, type Span } from '../model/site.ts';

export interface Withdrawal extends Span {
  readonly server: string;
  /** Null: in all isolates. */
  readonly isolate: number | null;
}

/** `staleness.configMs`, and the round trips by which a health status reaches an isolate. */
const PROPAGATION_MS = 3_000;
/** A request keeps its place at a backend until its body has been passed on. */
const RELEASE_MS = 20;

export const withdrawalsIn = (site: Site, history: History, settings: Settings): Withdrawal[] =>
  site.servers.flatMap(({ id }) => [
    ...byProbes(id, history, settings),
    ...byCircuit(id, site, history, settings),
  ]);

export const isWithdrawn = (
  all: readonly Withdrawal[],
  server: string,
  isolate: number,
  atMs: number,
): boolean =>
  all.some((one) => one.server === server && (one.isolate ?? isolate) === isolate && isWithin(atMs, one));

/** From `fall` probes in a row that have timed out, until `rise` in a row have passed. */
function* byProbes(server: string, { fetches }: History, { health }: Settings): Generator<Withdrawal> {
  if (health?.fall === undefined) return;
  const probes = fetches.filter((one) => one.server === server && one.visit === null);
  let [failed, passed, fromMs] = [0, 0, Infinity];
  for (const { status, sentMs, endedMs } of probes.sort((a, b) => a.endedMs - b.endedMs)) {
    if (status !== null) [failed, passed] = [0, passed + 1];
    else if (endedMs - sentMs >= health.timeoutMs) [failed, passed] = [failed + 1, 0];
    if (failed >= health.fall) fromMs = Math.min(fromMs, endedMs);
    if (passed < health.rise || fromMs === Infinity) continue;
    yield { server, isolate: null, fromMs, untilMs: endedMs + PROPAGATION_MS };
    fromMs = Infinity;
  }
  if (fromMs < Infinity) yield { server, isolate: null, fromMs, untilMs: Infinity };
}

/** Until a circuit closes, if the backend has failed enough different visits to open it. Resending one adds nothing. */
function* byCircuit(
  server: string,
  site: Site,
  history: History,
  { breaker }: Settings,
): Generator<Withdrawal> {
  if (!breaker) return;
  const { failuresMin, windowMs } = breaker;
  const eventsOf = (type: string): ProxyEvent[] =>
    history.events.filter((event) => event.type === type && event.subject === `web/${server}`);
  for (const { isolate, atMs } of eventsOf('circuit-opened')) {
    // The breaker's window moves in steps, so it can reach further back than its length.
    const window = { fromMs: atMs - 2 * windowMs, untilMs: atMs + 1 };
    const failures = fetchesBetween(site, history, isolate, server).filter(
      ({ status, endedMs }) => (status === null || status >= 500) && isWithin(endedMs, window),
    );
    if (new Set(failures.map(({ visit }) => visit)).size < failuresMin) continue;
    const closed = eventsOf('circuit-closed').find(
      (event) => event.isolate === isolate && event.atMs >= atMs,
    );
    yield { server, isolate, fromMs: atMs, untilMs: (closed?.atMs ?? Infinity) + 1 };
  }
}

/** The count that `maxInFlight` limits. */
export const inFlightAt = (
  site: Site,
  history: History,
  server: string,
  isolate: number,
  atMs: number,
): number =>
  fetchesBetween(site, history, isolate, server).filter(
    (fetch) => fetch.sentMs <= atMs && atMs <= passedOnAt(fetch, history) + RELEASE_MS,
  ).length;

/** The response to a POST is passed on only after the cache has invalidated its URL, which takes a round trip. */
function passedOnAt({ visit, server, status, endedMs }: Fetch, { answers }: History): number {
  const answer = answers[visit ?? -1];
  return answer?.server === server && answer.status === status ? Math.max(endedMs, answer.atMs) : endedMs;
}

const fetchesBetween = (
  { visits }: Site,
  { fetches }: History,
  isolate: number | null,
  server: string,
): Fetch[] =>
  fetches.filter(
    (one) => one.server === server && one.purpose === 'visit' && visits[one.visit ?? -1]?.isolate === isolate,
  );

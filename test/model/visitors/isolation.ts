// Isolation: with odd clients among them, a site's ordinary visitors get the same responses as alone and cause hardly
// more origin fetches, and no backend is ejected or blamed.
import { decodedBody, isSuccess } from './transparency.ts';
import type { History, Reply, Run, Violation } from './types.ts';

/** One for each file of a site. An odd client that purged a fresh response would do so three times. */
const FURTHER_FETCHES_MAX = 2;
/** Its own, and one with which the edge fills the cache. */
const FETCHES_PER_ODD_REQUEST = 2;

export function* isolationViolations({ alone, mixed }: History): Iterable<Violation> {
  for (const { request, phase, received } of alone.exchanges) {
    const other = mixed.exchanges.find((one) => one.request === request);
    // In an outage, a visitor may profit from what an odd client has had cached.
    if (!isSuccess(received) || (other?.isComplete && isSame(received, other.received))) continue;
    if (phase === 'outage' && wasRefusedWhileStale(mixed, request.path)) continue;
    const kind =
      phase === 'outage'
        ? 'a visitor loses a stale response in an outage'
        : 'a visitor gets another response';
    yield { kind, detail: `request ${request.id}` };
  }
  const [before, after] = [ordinaryFetchesOf(alone), ordinaryFetchesOf(mixed)];
  if (after > before + FURTHER_FETCHES_MAX)
    yield { kind: 'the visitors cause more origin fetches', detail: `${after} instead of ${before}` };
  const odd = Object.values(mixed.site.steps).flatMap((steps) => steps.flatMap((step) => step.odd));
  const others = mixed.fetches.filter(({ phase }) => phase !== 'outage').length - after;
  if (others > odd.length * FETCHES_PER_ODD_REQUEST)
    yield { kind: 'the edge multiplies odd requests', detail: `${others} fetches for ${odd.length}` };
  for (const run of [alone, mixed]) {
    const { beforeOutage, afterOutage } = run.blame;
    const blame =
      run.site.origin.outage === null ? [...new Set([...beforeOutage, ...afterOutage])] : beforeOutage;
    if (blame.length === 0) continue;
    const cause = run.transfers[0]?.transfer.request.kind;
    const kind = `a healthy backend is blamed${cause ? ` at a site with the ${cause}` : ''}`;
    yield { kind, detail: ['', ...blame.slice(0, 12)].join('\n  ') };
  }
}

/** The edge cannot tell one client's refusal or private page from a withdrawal, so that costs a stale response. */
function wasRefusedWhileStale({ exchanges }: Run, path: string): boolean {
  return exchanges.some(
    ({ request, phase, direct }) =>
      request.kind !== 'ordinary' &&
      request.path === path &&
      (phase === 'stale' || phase === 'outage') &&
      ((direct.status >= 300 && direct.status < 500 && ![304, 429].includes(direct.status)) ||
        direct.headers['cache-control'] === 'private'),
  );
}

function isSame(a: Reply, b: Reply): boolean {
  const hasSameHeaders = ['content-type', 'content-range', 'cache-control', 'location'].every(
    (name) => a.headers[name] === b.headers[name],
  );
  return a.status === b.status && hasSameHeaders && decodedBody(a).equals(decodedBody(b));
}

/** Retries in an outage are left out: they depend on which backends are ejected by then. */
export function ordinaryFetchesOf({ exchanges, fetches }: Run): number {
  const ids = new Set(
    exchanges.filter(({ request }) => request.kind === 'ordinary').map(({ request }) => request.id),
  );
  return fetches.filter(({ requestId, phase }) => phase !== 'outage' && ids.has(requestId ?? 0)).length;
}

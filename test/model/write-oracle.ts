// A successful write invalidates its own URL, and the URLs and cache groups that its response names, on every route.
import type { Case, Faults } from './cases.ts';
import { confirmedIn } from './freshness.ts';
import { forwardedQuery, normalHost, normalPath } from './route-meaning.ts';

const originOf = ({ request }: Case) => `${request.scheme}://${normalHost(request)}`;
const targetOf = ({ request, route }: Case) => normalPath(request.path) + forwardedQuery(route, request);

/** The part of the write that names this request's response. */
export function namedBy(write: Case, one: Case): string | undefined {
  const { request, source, status } = write;
  if (request.method !== 'POST' || !source || status >= 400 || originOf(write) !== originOf(one))
    return undefined;
  const { headers } = source.reply;
  const group = one.source?.reply.headers['cache-groups'];
  if (normalPath(request.path) + request.query === targetOf(one)) return 'URL';
  if (group && headers['cache-group-invalidation'] === group) return 'cache-group-invalidation';
  return ['location', 'content-location'].find((name) => headers[name] === targetOf(one));
}

export function* writes(one: Case, all: readonly Case[]): Faults {
  const { source, period } = one;
  if (!source || source.period === period.number) return;
  const since = confirmedIn(source, one);
  for (const write of all.filter(
    (other) => other.period.number > since && other.period.number < period.number,
  )) {
    const part = namedBy(write, one);
    const route = write.route.cache.enabled ? 'a caching route' : 'a route without caching';
    if (part) yield `not invalidated by the ${part} of a write on ${route}: ${write.request.id}`;
  }
}

// Computes the maximum body size of a request: that of its route, or a smaller one of a route that another spelling of
// its URL would match. This keeps clients from bypassing a limit by respelling the URL.
import { announcesBody } from '../../http/request-limits.ts';
import type { Route } from '../schema/schema.ts';
import { type CompiledRoute, compileGuards, type FindGuards } from './route-guards.ts';
import type { IndexRoutes } from './route-index.ts';

/** Returns the limit in bytes, or null if there is none. */
export type BodyLimit = (...request: Parameters<FindGuards>) => number | null;

/** A route that responds by itself reads no body. */
const limitOf = ({ pool, split, rewrite, request }: Route): number | undefined =>
  (pool ?? split ?? rewrite) === undefined ? undefined : request.bodyBytesMax;

/** Null if no route has a limit. */
export function compileBodyLimit(matchers: readonly CompiledRoute[], index: IndexRoutes): BodyLimit | null {
  const isLimited = (route: Route): boolean => limitOf(route) !== undefined;
  const smallest = matchers.reduce((least, { route }) => Math.min(least, limitOf(route) ?? least), Infinity);
  if (smallest === Infinity) return null;
  const guardsOf = compileGuards(matchers, index, isLimited);
  return (taken, target, method, requested, requester) => {
    // Over HTTP/2 an upload needs no header to announce it.
    const isPlainRead = (method === 'GET' || method === 'HEAD') && !announcesBody(requester.received);
    if (isPlainRead) return limitOf(taken.route) ?? null;
    const guards = guardsOf(taken, target, method, requested, requester);
    // A path with too many possible interpretations may mean any route.
    if (guards === null) return smallest;
    const limits = [taken.route, ...guards].flatMap((route) => limitOf(route) ?? []);
    return limits.length === 0 ? null : Math.min(...limits);
  };
}

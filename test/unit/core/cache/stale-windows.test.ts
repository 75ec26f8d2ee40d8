// Which stored responses may be served stale, by whose permission, and for how long.
import { expect, it } from 'vitest';
import { staleWindowMs } from '../../../../core/cache/memory/copy-lifetime.ts';
import { decideOnOriginFailure } from '../../../../core/cache/serving/origin-failure.ts';
import { decideReuse } from '../../../../core/cache/serving/reuse.ts';
import { staleUseMs } from '../../../../core/cache/stale-windows.ts';
import { staleSince } from '../../../../core/cache/stored-response.ts';
import { decideStorable } from '../../../../core/cache/storing/storable.ts';
import { DEFAULT_CACHE_POLICY } from '../../../support/cache/default-cache-policy.ts';

const POLICY = {
  ...DEFAULT_CACHE_POLICY,
  heuristics: true,
  requestDirectives: true,
  staleWhileRevalidateSeconds: 10,
  staleIfErrorSeconds: 20,
};
const GET = { method: 'GET', fields: [], keyParts: [] };
const MAX_STALE = { ...GET, fields: [['cache-control', 'max-stale=30']] as const };
const SECONDS = Array.from({ length: 40 }, (_, i) => i);

it.each<[Record<string, string>, number, number, number]>([
  [{ 'last-modified': new Date(-10_000).toUTCString() }, 10, 20, 31],
  [{ 'cache-control': 'max-age=1' }, 10, 20, 31],
  [{ 'cache-control': 'max-age=5', age: '6' }, 10, 20, 31],
  [{ 'cache-control': 'max-age=1, must-revalidate' }, 0, 0, 0],
  [{ 'cache-control': 'stale-while-revalidate=3' }, 3, 0, 3],
  [{ 'cache-control': 'stale-if-error=4' }, 0, 4, 0],
])(
  '%j is served stale for %i s, %i s on errors and %i s on request, also after a soft purge',
  (headers, ...seconds) => {
    const response = { status: 200, fields: Object.entries({ etag: '"1"', ...headers }) };
    const decision = decideStorable(
      { request: GET, response, keyParts: [], requestedAt: 0, receivedAt: 0 },
      POLICY,
    );
    if (decision.type !== 'storable') throw new Error(`Not stored: ${decision.reason}`);
    for (const stored of [decision.stored, staleSince(decision.stored, 0)]) {
      const count = (isServed: (nowMs: number) => boolean) =>
        SECONDS.filter((second) => isServed(stored.freshUntilAt + 1_000 * second)).length;
      expect([
        count((nowMs) => decideReuse(GET, [stored], nowMs, POLICY).decision.type === 'hit'),
        count(
          (nowMs) =>
            decideOnOriginFailure(stored, GET, { type: 'unreachable' }, nowMs, POLICY) === 'serve-stale',
        ),
        count((nowMs) => decideReuse(MAX_STALE, [stored], nowMs, POLICY).decision.type === 'hit'),
      ]).toEqual(seconds);
      expect(staleWindowMs(stored, POLICY)).toBe(1_000 * seconds[0]);
      expect(staleUseMs(stored, POLICY)).toBe(1_000 * Math.max(seconds[0], seconds[1]));
    }
  },
);

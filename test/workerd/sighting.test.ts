// Other requests wait while a body is hashed, so one that does not end must not hold them.
import { expect, it } from 'vitest';
import { UrlStates } from '../../core/cache/coalescing/url-state.ts';
import type { OriginResult } from '../../worker/data-plane/attempts/make-attempt.ts';
import type { CacheForward } from '../../worker/data-plane/cache/cache-result.ts';
import { sight } from '../../worker/data-plane/cache/coalescing/sighting.ts';
import type { RequestContext } from '../../worker/data-plane/request/request-context.ts';

it.each([
  ['ends', 1, 'seen'],
  ['stalls', 1, undefined],
  ['ends', 11, undefined],
])(
  'a body that %s after %i bytes leaves the sighting %s',
  { timeout: 60_000 },
  async (fate, bytes, state) => {
    const urls = new UrlStates();
    const ctx = {
      edge: { urls, now: () => 0 },
      route: { cache: { maxObjectBytes: 10 } },
      method: 'GET',
      fields: [['cookie', 'a=1']],
      keyedUrl: { key: 'page' },
      keyPartsBy: () => [],
      keyPartsIn: () => [],
      currentFallbackPool: () => null,
    } as unknown as RequestContext;
    const response = { status: 200, fields: [], body: new ReadableStream(), bodyBytes: null };
    await new Promise<void>((resolve) => {
      const watcher = sight(
        ctx,
        {} as CacheForward,
        { response, first: null } as unknown as OriginResult,
        resolve,
      );
      watcher?.onBytes(new Uint8Array(bytes));
      if (fate === 'ends') watcher?.onEnd({ type: 'complete', bytes: null });
    });
    expect(urls.peek('page')?.verdicts.map(({ sighting }) => sighting?.state)).toEqual([state]);
  },
);

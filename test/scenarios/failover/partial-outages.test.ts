// No visitor reaches a standby while its primary is in use, whether some URLs fail on the primary alone or on both.
// @module-tag slow
import { afterAll, expect, it } from 'vitest';
import { forReleaseUnless } from '../../support/runner/tiers.ts';
import type { Fetch, History } from '../harm/model/history.ts';
import { Build } from './build.ts';
import { costsOf } from './costs.ts';
import { FAILING_ALIKE, FAILING_PRIMARIES } from './partial-outages.ts';

const build = new Build();
afterAll(() => build.close());

/** The visitors' requests that the standby has got before the primary's first ejection. */
function divertedIn({ fetches, events }: History): Fetch[] {
  const ejectedAtMs = Math.min(
    ...events.flatMap(({ type, atMs }) => (type === 'backend-ejected' ? atMs : [])),
  );
  return fetches.filter(
    ({ purpose, server, sentMs }) => purpose === 'visit' && server === 'standby.test' && sentMs < ejectedAtMs,
  );
}

// CI plays every third site. Each outage has eight, so their layouts take turns.
for (const [index, site] of FAILING_PRIMARIES.entries()) {
  const name = `only the primary fails, and no request is moved or repeated: ${site.summary}`;
  it(name, forReleaseUnless(index % 3 === 0), async () => {
    const history = await build.play(site);
    expect(costsOf(site, history)).toMatchObject({
      failed: expect.toSatisfy((count) => count > 0),
      repeated: 0,
    });
    expect(divertedIn(history)).toEqual([]);
  });
}

for (const [index, site] of FAILING_ALIKE.entries()) {
  it(
    `both fail alike, and the primary stays: ${site.summary}`,
    forReleaseUnless(index % 3 === 0),
    async () => {
      const history = await build.play(site);
      expect(costsOf(site, history).failed).toBeGreaterThan(10);
      expect(history.events.filter(({ type }) => type === 'backend-ejected')).toEqual([]);
      expect(divertedIn(history)).toEqual([]);
    },
  );
}

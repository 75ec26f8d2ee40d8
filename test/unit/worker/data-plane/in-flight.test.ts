// Requests in flight at a backend: each is released once, whether it ends, its client disconnects, or the runtime
// cancels it.
import { expect, it } from 'vitest';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';
import { seededRandom } from '../../../../core/random.ts';
import { trackInFlight } from '../../../../worker/data-plane/pools/in-flight.ts';
import { PoolRegistry } from '../../../../worker/isolate/pool-registry.ts';

const AN_HOUR = 3_600_000;

function backendWith(settings: { readonly maxInFlight?: number; readonly strategy?: object }) {
  const { maxInFlight = 0, strategy = {} } = settings;
  const backends = [{ id: 'a', url: 'http://a.example', maxInFlight }];
  const parsed = parseConfig({ pools: { web: { backends, strategy } } });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  const shardMap = { epoch: 1, slots: [], groups: [] };
  const known = { version: 1, healthEpoch: 1, boundSince: 0, health: {}, shardMap };
  let nowMs = 0;
  const registry = new PoolRegistry({ random: seededRandom(1), now: () => nowMs, region: null });
  const backend = registry.get({ ...known, config: parsed.config }, 'web')?.backends[0];
  if (backend === undefined) throw new Error('There is no backend');
  return {
    enter() {
      const client = new AbortController();
      return { ...trackInFlight(backend, client, 0), client };
    },
    countAt(atMs: number): number {
      nowMs = atMs;
      return registry.inFlight()[0]?.[2] ?? 0;
    },
  };
}

it('are released automatically if the runtime cancels them', () => {
  const { enter, countAt } = backendWith({});
  const request = enter();
  enter();
  expect(countAt(1_000)).toBe(2);
  request.release();
  request.release();
  expect(countAt(1_000)).toBe(1);
  expect(countAt(3_000)).toBe(0);
  request.markLongRunning();
  expect(countAt(3_000)).toBe(0);
});

it.each([
  ['if they take long', {}, true],
  ['at a backend with a limit', { maxInFlight: 5 }, false],
  ['in a pool that chooses by load', { strategy: { type: 'least-requests' } }, false],
  ['in a pool that bounds the load', { strategy: { type: 'rendezvous', boundedLoad: 1.25 } }, false],
])('count until they end or their client leaves: %s', (_, settings, mustStay) => {
  const { enter, countAt } = backendWith(settings);
  const [one, other] = [enter(), enter()];
  if (mustStay) for (const { markLongRunning } of [one, other]) markLongRunning();
  expect(countAt(AN_HOUR)).toBe(2);
  one.client.abort();
  one.release();
  expect(countAt(AN_HOUR)).toBe(1);
  other.release();
  other.client.abort();
  expect(countAt(AN_HOUR)).toBe(0);
});

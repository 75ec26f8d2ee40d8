// Measures the CPU time of choosing a backend in a pool with priorities, with the Worker's own code in this process.
import { parseConfig } from '../../../core/config/validate/parse-config.ts';
import { parseTarget, type Target } from '../../../core/http/url/target.ts';
import { seededRandom } from '../../../core/random.ts';
import { chooseBackend } from '../../../worker/data-plane/pools/choose-backend.ts';
import type { EdgeSnapshot } from '../../../worker/isolate/edge-snapshot.ts';
import { PoolRegistry } from '../../../worker/isolate/pool-registry.ts';

const NOW_MS = 1_000_000;
const PICKS_PER_READING = 1_000;
const TURN_MICROS = 50_000;

/**
 * Returns a function that picks for a moment, and gives the microseconds of one pick. The pool has two tiers and health
 * checks. `isDegraded`: half of the first tier is ejected, so that both tiers take requests.
 */
export function pickTimer(count: number, isDegraded: boolean, seed: number): () => number {
  const backends = Array.from({ length: count }, (_, i) => ({
    id: `b${i}`,
    url: `http://b${i}.test`,
    priority: i % 2,
  }));
  const parsed = parseConfig({ pools: { web: { backends, health: { path: '/up' } } } });
  if (!parsed.ok) throw new Error(`Cannot configure ${count} backends: ${JSON.stringify(parsed.errors)}`);
  const healthy = { state: 'healthy', since: 0, epoch: 1, reason: 'probes pass' } as const;
  const snapshot: EdgeSnapshot = {
    version: 1,
    healthEpoch: 1,
    boundSince: 0,
    config: parsed.config,
    health: { web: Object.fromEntries(backends.map(({ id }) => [id, healthy])) },
    shardMap: { epoch: 1, slots: [], groups: [] },
  };
  const pool = new PoolRegistry({ random: seededRandom(seed), now: () => NOW_MS, region: null }).get(
    snapshot,
    'web',
  );
  if (pool === null) throw new Error('Cannot measure picks: the pool is missing');
  for (let i = 0; isDegraded && i < count; i += 4) pool.state.outliers.eject(`b${i}`, NOW_MS);
  const ctx = { snapshot, target: parseTarget('http://shop.test/') as Target, received: [], clientIp: '' };

  return () => {
    const start = process.cpuUsage();
    for (let picks = PICKS_PER_READING; ; picks += PICKS_PER_READING) {
      for (let i = 0; i < PICKS_PER_READING; i++) {
        const choice = chooseBackend(ctx, pool, [], NOW_MS);
        if (choice.type !== 'backend') throw new Error(choice.detail);
      }
      const { user, system } = process.cpuUsage(start);
      if (user + system >= TURN_MICROS) return (user + system) / picks;
    }
  };
}

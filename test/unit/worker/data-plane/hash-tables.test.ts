// When an isolate builds the hash rings and Maglev tables of a pool.
import { describe, expect, it } from 'vitest';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';
import { parseTarget, type Target } from '../../../../core/http/url/target.ts';
import { seededRandom } from '../../../../core/random.ts';
import { chooseBackend } from '../../../../worker/data-plane/pools/choose-backend.ts';
import { PoolRegistry } from '../../../../worker/isolate/pool-registry.ts';

const seenTables = new Set<unknown>();
const backend = (id: string, more: object = {}) => ({ id, url: `http://${id}.example`, ...more });
const target = parseTarget('http://h.example/') as Target;
const newRegistry = () => new PoolRegistry({ random: seededRandom(1), now: () => 0, region: 'weur' });

/** Gives the registry a new version of the pool. Returns the backends of some clients, and how many tables were built. */
function serve(registry: PoolRegistry, web: object, clients = 40) {
  const parsed = parseConfig({ pools: { web } });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  const shardMap = { epoch: 1, slots: [], groups: [] };
  const snapshot = { version: 1, healthEpoch: 1, boundSince: 0, config: parsed.config, health: {}, shardMap };
  const before = seenTables.size;
  const pool = registry.get(snapshot, 'web');
  const chosen = Array.from({ length: clients }, (_, i) => {
    const choice =
      pool && chooseBackend({ snapshot, target, received: [], clientIp: `192.0.2.${i}` }, pool, [], 0);
    return choice?.type === 'backend' ? choice.backend.config.url : null;
  });
  for (const table of pool?.tables.values() ?? []) seenTables.add(table);
  return { chosen, built: seenTables.size - before };
}

describe.each(['consistent-hash', 'maglev'])('the table of %s', (type) => {
  const [a, b, c] = ['a', 'b', 'c'].map((id) => backend(id));
  const base = { backends: [a, b, c], strategy: { type } };

  it('is not built until a request needs it', () => {
    const registry = newRegistry();
    const tiered = { ...base, backends: [a, b, backend('spare', { priority: 1 })] };
    expect(serve(registry, tiered, 0).built).toBe(0);
    expect(serve(registry, tiered).built).toBe(1);
  });

  it.each<[string, number, object]>([
    ['a timeout', 0, { timeouts: { firstByteMs: 1_234 } }],
    ['an address', 0, { backends: [a, b, backend('c', { url: 'http://new.example' })] }],
    ['a state', 0, { backends: [a, b, backend('c', { state: 'draining' })] }],
    ['the order', 0, { backends: [c, a, b] }],
    ['the load bound', 0, { strategy: { type, boundedLoad: 1.25 } }],
    ['hot keys', 0, { strategy: { type, hotKeys: { maxShare: 4 } } }],
    ['another tier', 0, { backends: [backend('spare', { priority: 1 }), a, b, c] }],
    ['a weight', 1, { backends: [a, b, backend('c', { weight: 5 })] }],
    ['the backends', 1, { backends: [a, b] }],
    ['a priority', 1, { backends: [a, b, backend('c', { priority: 1 })] }],
    ['the seed', 1, { strategy: { type, hashSeed: 1 } }],
    ['maxShare', Number(type === 'consistent-hash'), { strategy: { type, maxShare: 1.3 } }],
    ['the strategy', 1, { strategy: { type: type === 'maglev' ? 'consistent-hash' : 'maglev' } }],
  ])('after a change of %s is built %i times, and chooses as a new isolate does', (_name, count, change) => {
    const registry = newRegistry();
    serve(registry, base);
    const { built, chosen } = serve(registry, { ...base, ...change });
    expect(built).toBe(count);
    expect(chosen).toEqual(serve(newRegistry(), { ...base, ...change }).chosen);
    // A table that the change made useless is not kept.
    expect(serve(registry, base).built).toBe(count);
  });

  it('of a region outlasts a change in another', () => {
    const registry = newRegistry();
    const regional = (...far: string[]) => ({
      ...base,
      preferRegion: true,
      backends: [backend('near', { region: 'weur' }), ...far.map((id) => backend(id, { region: 'apac' }))],
    });
    expect(serve(registry, regional('x')).built).toBe(1);
    expect(serve(registry, regional('x', 'y')).built).toBe(0);
  });
});

// What the page shows about the keys of a pool matches what the product does with them.
import { describe, expect, it } from 'vitest';
import { type PoolDocument, poolSchema } from '../../../core/config/schema/schema.ts';
import { actionsFor, consequenceOf } from '../../../dashboard/views/pools/consequences.ts';
import {
  DEFAULTS,
  gains,
  keyShares,
  ownersOf,
  RING_MARKS,
} from '../../../dashboard/views/pools/key-shares.ts';
import { barScale } from '../../../dashboard/views/pools/traffic-shares.ts';
import { NARROW_SPACE } from '../../../dashboard/words/numbers.ts';

const pool: PoolDocument = {
  strategy: { type: 'consistent-hash' },
  backends: ['a', 'b', 'c'].map((id) => ({ id, url: `http://${id}.test` })),
};

it('fills in what the schema of the configuration fills in', () => {
  const parsed = poolSchema.parse({ backends: [{ id: 'a', url: 'http://a.test' }] });
  expect(parsed.strategy).toMatchObject(DEFAULTS.strategy);
  expect(parsed.backends[0]).toMatchObject(DEFAULTS.backend);
});

describe('the shares of the keys', () => {
  it('go to the others when a backend is drained or unhealthy, and only its own move', () => {
    const before = keyShares(pool);
    const drained = keyShares(pool, new Set(), { b: 'draining' });
    expect(keyShares(pool, new Set(['b']))).toEqual(drained);
    expect([...drained.keys()]).toEqual(['a', 'c']);
    const moved = gains(before, drained);
    expect(moved.map(({ id }) => id).sort()).toEqual(['a', 'c']);
    expect(moved.reduce((sum, { share }) => sum + share, 0)).toBeCloseTo(before.get('b') ?? 0);
    const ownersBefore = ownersOf(pool, before);
    const ownersAfter = ownersOf(pool, drained);
    expect(ownersBefore).toHaveLength(RING_MARKS);
    expect(ownersBefore.filter((owner, index) => owner !== 'b' && owner !== ownersAfter[index])).toEqual([]);
  });

  it('are empty where no backend takes requests', () => {
    const off = {
      ...pool,
      backends: pool.backends?.map((one) => ({ ...one, state: 'disabled' as const })) ?? [],
    };
    expect(keyShares(off).size).toBe(0);
    expect(new Set(ownersOf(off, keyShares(off)))).toEqual(new Set([null]));
  });
});

describe('the consequences', () => {
  const situation = {
    id: 'a',
    isTaking: true,
    isLastResort: false,
    inFlight: 2,
    share: 0.337,
    shareAfter: 0,
    gains: [
      { id: 'b', share: 0.173 },
      { id: 'c', share: 0.164 },
    ],
    isPinned: true,
  };
  const textOf = (...parts: readonly string[]) => parts.join('|').replaceAll(NARROW_SPACE, ' ');

  it('name the backends that take over', () => {
    const { text, takers } = consequenceOf('drain', situation);
    expect(textOf(text, ...takers)).toBe(
      'No new requests, except those of sticky sessions. The 2 requests in flight finish. Its 33.7 % of the keys move: |b + 17.3 %|c + 16.4 %',
    );
    expect(consequenceOf('drain', { ...situation, gains: [] }).text).toContain('No other backend is left');
    const many = Array.from({ length: 399 }, (_, i) => ({ id: `b${i}`, share: 0.337 / 399 }));
    expect(consequenceOf('drain', { ...situation, gains: many }).text).toMatch(/to 399 other backends\.$/);
  });

  it('state that nothing changes where nothing does', () => {
    for (const action of ['drain', 'disable'] as const) {
      expect(consequenceOf(action, { ...situation, isTaking: false }).text).toMatch(/^Nothing changes now/);
    }
    expect(textOf(consequenceOf('enable', { ...situation, shareAfter: 0.25 }).text)).toBe(
      'It gets 25.0 % of the keys again.',
    );
  });

  it('include enable for an active backend that may be ejected', () => {
    expect(actionsFor('active', true)).toEqual(['enable', 'drain', 'disable']);
    expect(consequenceOf('enable', { ...situation, isActive: true }).text).toMatch(/^Ends an ejection/);
  });

  it('keep their order, without the state that it has', () => {
    expect([actionsFor('active'), actionsFor('draining'), actionsFor('disabled')]).toEqual([
      ['drain', 'disable'],
      ['enable', 'disable'],
      ['enable', 'drain'],
    ]);
  });
});

describe('the share bars', () => {
  it('have one round scale that fits the largest share', () => {
    expect(
      [
        [0.56, 0.22],
        [0.5, 0.25],
        [0.005, 0.0057],
      ].map(barScale),
    ).toEqual([1, 0.5, 0.01]);
  });
});

// An isolate's memory cache of shard replies: it serves only within the staleness bound, only what HTTP permits, and
// never what the isolate itself has invalidated.

import { describe, expect, it } from 'vitest';
import { UrlStates } from '../../../../core/cache/coalescing/url-state.ts';
import { type MemoryEntry, MemoryTier } from '../../../../core/cache/memory/memory-tier.ts';
import { localExpiry } from '../../../../core/cache/memory/reply-cache.ts';
import { encodeStored } from '../../../../core/cache/stored-response.ts';
import { decideStorable } from '../../../../core/cache/storing/storable.ts';
import type { Fields } from '../../../../core/http/fields.ts';
import { readStored } from '../../../../worker/data-plane/cache/shard/read-stored.ts';
import { DEFAULT_CACHE_POLICY } from '../../../support/cache/default-cache-policy.ts';

const NOW = Date.UTC(2026, 10, 21, 12);
const BOUND_MS = 5_000;
const source = { groupId: 'g', place: { view: 0, op: 1 }, appliedT: 1, boundMs: BOUND_MS };

function held(
  response: Fields,
  more: { request?: Fields; bytes?: number; sentAt?: number } = {},
): MemoryEntry {
  const { request = [], bytes = 10, sentAt = NOW } = more;
  const decision = decideStorable(
    {
      request: { method: 'GET', fields: request },
      response: { status: 200, fields: response },
      keyParts: [],
      requestedAt: sentAt,
      receivedAt: sentAt,
    },
    DEFAULT_CACHE_POLICY,
  );
  if (decision.type !== 'storable') throw new Error(`Not stored: ${decision.reason}`);
  return {
    stored: decision.stored,
    body: new Uint8Array(bytes),
    requestedAt: sentAt,
    usableUntil: sentAt + BOUND_MS,
  };
}

const HOUR = ['cache-control', 'max-age=3600'] as const;
const get = (...fields: Fields) => ({
  method: 'GET',
  fields: () => fields,
  ownFields: fields,
  keyParts: [],
});
const find = (tier: MemoryTier, nowMs: number, request = get(), key = 'k') =>
  tier.find(key, request, nowMs, { ...DEFAULT_CACHE_POLICY, requestDirectives: true });

describe('the memory of an isolate', () => {
  it('keeps a copy for an outage without serving it, and drops single variants', () => {
    const tier = new MemoryTier(100_000, new UrlStates());
    const copies = ['de', 'en'].map((language) => ({
      ...held([HOUR, ['vary', 'x-lang']], { request: [['x-lang', language]] }),
      keptUntil: NOW + 60_000,
    }));
    for (const copy of copies) for (const key of ['k', 'j']) tier.store(key, copy, NOW);
    const german = get(['x-lang', 'de']);
    expect([find(tier, NOW + 59_999, german), tier.all('k').length]).toEqual([null, 2]);
    expect([find(tier, NOW + 60_000, german), tier.all('k').length]).toEqual([null, 0]);
    tier.deleteWhere('j', (copy) => copy === copies[0]);
    expect(tier.all('j')).toEqual([copies[1]]);
    tier.deleteWhere('j', () => true);
    expect(tier.bytes).toBe(0);
  });

  it('serves up to the bound and not beyond, even if the response is fresh', () => {
    const tier = new MemoryTier(100_000, new UrlStates());
    tier.store('k', held([HOUR]), NOW);
    expect(find(tier, NOW + BOUND_MS - 1)).toMatchObject({ ttlSeconds: 3595 });
    expect(find(tier, NOW + BOUND_MS)).toBeNull();
    expect(tier.bytes).toBe(0);
  });

  it('reports the Vary of an expired response for a second, and not because another variant is missing', () => {
    const tier = new MemoryTier(100_000, new UrlStates());
    const store = (sentAt: number) => {
      const fields: Fields = [
        ['cache-control', 'max-age=1'],
        ['vary', 'cookie'],
      ];
      tier.store('k', held(fields, { sentAt }), sentAt);
    };
    const lapsedAfter = (ms: number, request = get()) => {
      find(tier, NOW + ms, request);
      return tier.lapsedVary('k', NOW + ms);
    };
    store(NOW);
    expect(lapsedAfter(0, get(['cookie', 'a=b']))).toBeUndefined();
    expect([1_000, 1_999, 2_000].map((ms) => lapsedAfter(ms))).toEqual([['cookie'], ['cookie'], undefined]);
    store(NOW + 2_000);
    expect(lapsedAfter(3_000)).toEqual(['cookie']);
  });

  it('serves beyond the bound while its group reports no change and the response is fresh', () => {
    const tier = new MemoryTier(100_000, new UrlStates());
    let renewedUntil = 0;
    const expiresAt = localExpiry(NOW, 60_000);
    const renewal = { renewedUntil: () => renewedUntil, expiresAt, source };
    tier.store('k', { ...held([HOUR]), renewal }, NOW);
    expect(find(tier, NOW + BOUND_MS)).toBeNull();
    renewedUntil = NOW + 100_000;
    expect(find(tier, NOW + BOUND_MS)).not.toBeNull();
    expect(find(tier, expiresAt - 1)).not.toBeNull();
    // Another clock may have counted a little faster.
    expect(expiresAt).toBeLessThan(NOW + 60_000 / 1.02);
    expect(find(tier, expiresAt)).toBeNull();
    expect(tier.bytes).toBe(0);
  });

  it('counts the bound from when the lookup was sent, so a reply that took as long is useless', () => {
    const tier = new MemoryTier(100_000, new UrlStates());
    tier.store('k', held([HOUR]), NOW + BOUND_MS);
    expect(tier.bytes).toBe(0);
  });

  it('leaves responses that need validation to the shard', () => {
    const tier = new MemoryTier(100_000, new UrlStates());
    tier.store('k', held([['cache-control', 'max-age=2']]), NOW);
    expect(find(tier, NOW + 1_999)).not.toBeNull();
    expect(find(tier, NOW + 2_000)).toBeNull();
    expect(find(tier, NOW, get(['cache-control', 'no-cache']))).toBeNull();
    expect(find(tier, NOW, { ...get(), method: 'POST' })).toBeNull();
    expect(find(tier, NOW, get(), 'other')).toBeNull();
  });

  it('keeps variants side by side, one of each', () => {
    const tier = new MemoryTier(100_000, new UrlStates());
    const inLanguage = (language: string, bytes: number) =>
      held([HOUR, ['vary', 'x-lang']], { request: [['x-lang', language]], bytes });
    for (const [language, bytes] of [
      ['de', 1],
      ['en', 2],
      ['de', 3],
    ] as const)
      tier.store('k', inLanguage(language, bytes), NOW);
    expect(find(tier, NOW, get(['x-lang', 'de']))?.held.body).toHaveLength(3);
    expect(find(tier, NOW, get(['x-lang', 'en']))?.held.body).toHaveLength(2);
    expect(find(tier, NOW, get(['x-lang', 'fr']))).toBeNull();
  });

  it('computes the fields that depend on the client only if a response varies by them', () => {
    const tier = new MemoryTier(100_000, new UrlStates());
    let made = 0;
    const requestFrom = (forwardedFor: string) => ({
      ...get(['x-lang', 'de']),
      fields: () => {
        made++;
        return [
          ['x-lang', 'de'],
          ['x-forwarded-for', forwardedFor],
        ] as const;
      },
    });
    tier.store('plain', held([HOUR, ['vary', 'x-lang']], { request: [['x-lang', 'de']] }), NOW);
    expect(find(tier, NOW, requestFrom('10.0.0.1'), 'plain')).not.toBeNull();
    expect(made).toBe(0);
    const request = [['x-forwarded-for', '10.0.0.1']] as const;
    tier.store('by client', held([HOUR, ['vary', 'x-forwarded-for']], { request }), NOW);
    expect(find(tier, NOW, requestFrom('10.0.0.1'), 'by client')).not.toBeNull();
    expect(find(tier, NOW, requestFrom('10.0.0.2'), 'by client')).toBeNull();
    expect(made).toBe(2);
  });

  it('reads a response that a shard repeats from memory, and treats an unreadable one as missing', () => {
    const { stored } = held([HOUR]);
    const meta = encodeStored(stored);
    expect(readStored(meta)).toEqual(stored);
    expect(readStored(`${meta}`)).toBe(readStored(meta));
    for (const _ of [1, 2]) expect(readStored('{"format":-1}')).toBeNull();
    for (let i = 0; i < 2_000; i++) readStored(encodeStored({ ...stored, dateAt: i }));
    expect(readStored(meta)).toEqual(stored);
  });

  it('never exceeds its size', () => {
    const tier = new MemoryTier(20_000, new UrlStates());
    for (let i = 0; i < 200; i++) {
      tier.store(`k${i % 37}`, held([HOUR], { bytes: 100 + ((i * 977) % 9_000) }), NOW);
      expect(tier.bytes).toBeLessThanOrEqual(20_000);
    }
    tier.store('large', held([HOUR], { bytes: 30_000 }), NOW);
    expect(find(tier, NOW, get(), 'large')).toBeNull();
  });

  it('keeps a bounded number of variants under one key', () => {
    const tier = new MemoryTier(10_000_000, new UrlStates());
    for (let i = 0; i < 100; i++) {
      tier.store('k', held([HOUR, ['vary', 'x']], { request: [['x', String(i)]], bytes: 1_000 }), NOW);
    }
    expect(tier.bytes).toBeLessThan(110_000);
    expect(find(tier, NOW, get(['x', '99']))).not.toBeNull();
  });

  it('forgets entries that were changed here, and ignores replies to earlier lookups', () => {
    const tier = new MemoryTier(100_000, new UrlStates());
    tier.store('k', held([HOUR]), NOW);
    tier.store('other', held([HOUR]), NOW);
    tier.invalidate('k', NOW + 10);
    expect(find(tier, NOW + 10)).toBeNull();
    expect(find(tier, NOW + 10, get(), 'other')).not.toBeNull();
    tier.store('k', held([HOUR], { sentAt: NOW + 10 }), NOW + 20);
    expect(find(tier, NOW + 20)).toBeNull();
    tier.store('k', held([HOUR], { sentAt: NOW + 11 }), NOW + 20);
    expect(find(tier, NOW + 20)).not.toBeNull();
    tier.invalidateByMarks([1], NOW + 30);
    expect(tier.bytes).toBe(0);
  });

  it('after a purge of a scope, drops entries with its mark or without marks, and replies to earlier lookups', () => {
    const tier = new MemoryTier(100_000, new UrlStates());
    const marked = (...marks: number[]) => ({
      ...held([HOUR]),
      renewal: { expiresAt: 0, renewedUntil: () => 0, source: { ...source, marks } },
    });
    tier.store('covered', marked(1, 2), NOW);
    tier.store('spared', marked(1, 3), NOW);
    tier.store('unknown', held([HOUR]), NOW);
    tier.invalidateByMarks([2, 4], NOW + 10);
    tier.store('late', marked(2), NOW + 20);
    const left = ['covered', 'spared', 'unknown', 'late'].filter((key) => find(tier, NOW + 20, get(), key));
    expect(left).toEqual(['spared']);
  });

  it('keeps nothing with a size of 0', () => {
    const tier = new MemoryTier(0, new UrlStates());
    tier.store('k', held([HOUR]), NOW);
    expect(find(tier, NOW)).toBeNull();
  });
});

describe('a copy within stale-while-revalidate', () => {
  const STALE_AT = NOW + 60_000;
  function tierWith(renewedUntil: () => number) {
    const tier = new MemoryTier(100_000, new UrlStates());
    const renewal = { renewedUntil, expiresAt: Infinity, source };
    tier.store('k', { ...held([['cache-control', 'max-age=60, stale-while-revalidate=600']]), renewal }, NOW);
    return { tier, serves: (afterMs: number) => find(tier, STALE_AT + afterMs) !== null };
  }

  it('is served while replies renew it, until its window ends', () => {
    let until = STALE_AT + 500;
    const { serves } = tierWith(() => until);
    expect([0, 499, 500].map(serves)).toEqual([true, true, false]);
    until = Infinity;
    expect([500, 599_999, 600_000].map(serves)).toEqual([true, true, false]);
  });

  it('is gone with a purge through this isolate', () => {
    const { tier, serves } = tierWith(() => STALE_AT + 4_000);
    expect(serves(0)).toBe(true);
    tier.invalidate('k', STALE_AT);
    expect(serves(0)).toBe(false);
  });
});

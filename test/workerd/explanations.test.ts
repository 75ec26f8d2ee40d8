// The explanations of single requests that the Telemetry object keeps.
// @module-tag slow
import { evictDurableObject } from 'cloudflare:test';
import { describe, expect, it } from 'vitest';
import type { KeptExplanation } from '../../durable-objects/interfaces/telemetry.ts';
import { EXPLANATIONS_MAX } from '../../durable-objects/telemetry/explanation-store.ts';
import { batch, freshTelemetry, NOW_MS } from './telemetry-batches.ts';

describe('explanations', () => {
  const explanation = (id: string, change: Partial<KeptExplanation> = {}): KeptExplanation => ({
    id,
    source: 'token',
    route: 'main',
    text: JSON.stringify({ id }),
    ...change,
  });
  const idsOf = (texts: readonly string[]) => texts.map((text) => JSON.parse(text).id);

  it('are found by id and listed newest first, once whatever is sent twice, also after a restart', async () => {
    const { stub, telemetry } = freshTelemetry();
    const sent = batch(1, {
      explanations: [
        explanation('a'),
        explanation('b', { route: 'other' }),
        explanation('c', { route: null }),
      ],
    });
    await telemetry.append(sent);
    await telemetry.append(sent);
    await telemetry.append(batch(2));
    await evictDurableObject(stub);
    expect(await telemetry.explanation('b')).toBe('{"id":"b"}');
    expect(await telemetry.explanation('d')).toBeNull();
    expect(idsOf(await telemetry.explanations(null, 10))).toEqual(['c', 'b', 'a']);
    expect(idsOf(await telemetry.explanations(null, 2))).toEqual(['c', 'b']);
    expect(idsOf(await telemetry.explanations('other', 10))).toEqual(['b']);
  });

  it('are the latest of each kind: samples evict none that were requested', async () => {
    const { telemetry } = freshTelemetry();
    const samples = (from: number) =>
      Array.from({ length: 300 }, (_, i) => explanation(`s${from + i}`, { source: 'sample' }));
    await telemetry.append(batch(1, { explanations: [explanation('asked')] }));
    for (let i = 0; i < 4; i++) await telemetry.append(batch(2 + i, { explanations: samples(300 * i) }));
    const kept = idsOf(await telemetry.explanations(null, 10_000));
    expect(kept.at(-1)).toBe('asked');
    expect(kept[0]).toBe('s1199');
    expect(kept.length).toBeGreaterThan(EXPLANATIONS_MAX);
    expect(kept.length).toBeLessThanOrEqual(EXPLANATIONS_MAX + 50);
  });

  it('that are far too long are not kept, and the rest of the batch is', async () => {
    const { telemetry } = freshTelemetry();
    const long = explanation('long', { text: 'x'.repeat(65_537) });
    await telemetry.append(batch(1, { explanations: [long, explanation('short')] }));
    expect(idsOf(await telemetry.explanations(null, 10))).toEqual(['short']);
    expect((await telemetry.stats(NOW_MS)).totals.requests).toBe(1);
  });

  it('have a key for their tokens, made once for each state', async () => {
    const [one, other] = [freshTelemetry(), freshTelemetry()];
    const key = await one.telemetry.explainKey();
    expect(key).toMatch(/^[0-9a-f]{64}$/);
    await evictDurableObject(one.stub);
    expect(await one.telemetry.explainKey()).toBe(key);
    expect(await other.telemetry.explainKey()).not.toBe(key);
  });
});

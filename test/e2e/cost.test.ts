// Users pay for what the product does at each request: calls of Durable Objects, rows written, time awake. The test
// counts all of it on a simulated clock, so that no machine changes the result.
// @module-tag slow
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { LIMITS } from '../../tools/cost/limits.ts';
import {
  type EventName,
  MEASURED_CONFIG,
  measureEvents,
  type Taken,
} from '../../tools/cost/measure/events.ts';
import { type Stand, startStand } from '../../tools/cost/measure/stand.ts';

describe('the cost of a single event', () => {
  let stand: Stand;
  let taken: Record<EventName, Taken>;
  beforeAll(async () => {
    stand = await startStand(MEASURED_CONFIG);
    taken = await measureEvents(stand);
  });
  afterAll(() => stand?.stop());

  it.each(Object.entries(LIMITS))('stays within its limit in tools/cost/limits.ts: %s', (name, limit) => {
    const { calls, rowsWritten, wakingSeconds } = taken[name as EventName];
    expect(calls, 'calls').toBeLessThanOrEqual(limit.calls);
    expect(rowsWritten, 'rows written').toBeLessThanOrEqual(limit.rowsWritten);
    expect(wakingSeconds, 'seconds awake').toBeLessThanOrEqual(limit.wakingSeconds);
  });
});

// Which writes wait while a key is reserved, and for how long.
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { Condition } from '../../../core/replication/state/commands.ts';
import { Reservations } from '../../../durable-objects/shard-replica/reservations.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it.each([
  ['its release', (reservations: Reservations) => reservations.set({ key: 'a', id: 'mine', isHeld: false })],
  ['half a second', () => vi.advanceTimersByTime(1)],
])('delays unconditional writes of the key until %s', async (_, end) => {
  const [reservations, passed] = [new Reservations(), [] as string[]];
  const write = (name: string, key: string, condition: Condition | null) =>
    reservations.runWhenUnreserved(
      [{ type: 'command', reqId: name, command: { type: 'delete', key, condition } }],
      async () => passed.push(name),
    );
  reservations.set({ key: 'a', id: 'mine', isHeld: true });
  const delayed = write('blind', 'a', null);
  await Promise.all([write('other key', 'b', null), write('holder', 'a', { type: 'etag', etags: ['1'] })]);
  reservations.set({ key: 'a', id: 'earlier', isHeld: false });
  await vi.advanceTimersByTimeAsync(499);
  expect(passed).toEqual(['other key', 'holder']);
  end(reservations);
  expect(await delayed).toBe(3);
});

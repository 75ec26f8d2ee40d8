// The isolate's limit of stalled downloads that get extra time.
import { afterEach, expect, it, vi } from 'vitest';
import { ClientWriter } from '../../../runtime/write-stream.ts';

afterEach(() => void vi.useRealTimers());

/** Returns how many of these clients are aborted when they have read nothing for 16 s. */
async function abortedAmong(clients: number): Promise<number> {
  const large = new Uint8Array(4_000_000);
  let aborted = 0;
  for (let i = 0; i < clients; i++) {
    const write = (bytes: Uint8Array) => (bytes === large ? undefined : new Promise<void>(() => {}));
    const client = new ClientWriter(new WritableStream({ write }).getWriter(), 15_000);
    await client.write(large);
    client.write(new Uint8Array(1)).catch(() => aborted++);
  }
  await vi.advanceTimersByTimeAsync(16_000);
  return aborted;
}

it('does not count requests that the runtime has cancelled', async () => {
  // Later than any permit that another test of this process holds.
  vi.useFakeTimers({ now: Date.now() + 86_400_000 });
  expect(await abortedAmong(65)).toBe(1);
  const cancelledAt = Date.now();
  vi.clearAllTimers();
  vi.setSystemTime(cancelledAt);
  expect(await abortedAmong(64)).toBe(0);
  await vi.advanceTimersByTimeAsync(240_000);
});

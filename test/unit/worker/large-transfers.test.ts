// The APIs' idle timeouts and their wait for memory, on a fake clock.
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { MemoryBudget } from '../../../core/memory-budget.ts';
import { readBytes } from '../../../worker/api/read-body.ts';
import { ValueMemory } from '../../../worker/kv/store/value-memory.ts';
import { API_IDLE_MS, streamChunks } from '../../../worker/runtime/read-stream.ts';
import { writeStream } from '../../../worker/runtime/write-stream.ts';

const MIB = 2 ** 20;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it.each([
  [API_IDLE_MS - 1, Uint8Array.of(0, 1, 2)],
  [API_IDLE_MS + 1, 'request-timeout'],
])('an upload with pauses of %i ms gives %s', async (pauseMs, result) => {
  const { readable: body, writable } = new TransformStream();
  const read = readBytes(new Request('http://edge/', { method: 'PUT', body, duplex: 'half' }), 10).catch(
    ({ code }) => code,
  );
  const writer = writable.getWriter();
  for (let i = 0; i < 3; i++) {
    writer.write(Uint8Array.of(i)).catch(() => {});
    await vi.advanceTimersByTimeAsync(pauseMs);
  }
  writer.close().catch(() => {});
  expect(await read).toEqual(result);
});

it('a download cancels its source only when the client has stalled', async () => {
  const cancel = vi.fn();
  const source = new ReadableStream({ pull: (stream) => stream.enqueue(Uint8Array.of(1)), cancel });
  const { readable, writable } = new TransformStream();
  void writeStream(streamChunks(source, API_IDLE_MS), writable);
  const client = readable.getReader();
  for (let i = 0; i < 3; i++) {
    await client.read();
    await vi.advanceTimersByTimeAsync(API_IDLE_MS - 1);
  }
  expect(cancel).toHaveBeenCalledTimes(0);
  await vi.advanceTimersByTimeAsync(2);
  expect(cancel).toHaveBeenCalledTimes(1);
});

describe('memory for a value', () => {
  async function contended() {
    const budget = new MemoryBudget(Date.now);
    const [first, second] = [new ValueMemory(budget), new ValueMemory(budget)];
    await first.growTo(25 * MIB);
    return { budget, first, second };
  }

  it('is granted when another holder releases it', async () => {
    const { budget, first, second } = await contended();
    const granted = second.growTo(20 * MIB);
    await vi.advanceTimersByTimeAsync(API_IDLE_MS);
    expect(budget.reservedBytes).toBe(25 * MIB);
    first.release();
    await vi.advanceTimersByTimeAsync(100);
    await granted;
    expect(budget.reservedBytes).toBe(20 * MIB);
    second.release();
    await vi.advanceTimersByTimeAsync(0);
    expect([budget.reservedBytes, vi.getTimerCount()]).toEqual([0, 0]);
  });

  it('is refused after a bounded wait', async () => {
    const { second } = await contended();
    const refused = second.growTo(20 * MIB).catch(({ code }) => code);
    await vi.advanceTimersByTimeAsync(2 * API_IDLE_MS);
    expect(await refused).toBe('out-of-memory');
  });

  it('is refused at once where waiting could deadlock', async () => {
    const { second } = await contended();
    await second.growTo(8 * MIB);
    await expect(second.growTo(20 * MIB)).rejects.toMatchObject({ code: 'out-of-memory' });
  });
});

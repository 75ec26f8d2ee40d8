// Keeps a call in flight while its body streams from the shard, so that the limit on calls also bounds the bytes in
// transit. Otherwise a spike on large bodies buffers them all at once, and lookups time out behind them.
import { TRANSFER_TICK_MS, type Traffic, TransferHold } from '../../core/overload/transfer-hold.ts';

const holds = new WeakMap<ReadableStream, TransferHold>();

/** For the reader of a body. Undefined if it does not come from a shard. */
export function holdOf(body: ReadableStream): TransferHold | undefined {
  return holds.get(body);
}

/** Resolves when the call counts as over. The body may go on. */
export function transferred(body: ReadableStream, traffic: Traffic, now: () => number): Promise<void> {
  return new Promise((resolve) => {
    const timer = setInterval(() => hold.tick(now()), TRANSFER_TICK_MS);
    const hold = new TransferHold(
      () => {
        clearInterval(timer);
        resolve();
      },
      traffic,
      now(),
    );
    holds.set(body, hold);
  });
}

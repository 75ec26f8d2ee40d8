// A client that acquires locks, uses the protected resource, and releases them. It sometimes pauses for longer than its
// lock's TTL, and then continues as if it still held the lock.
import type { CallOptions } from '../../../worker/api/client.ts';
import { call, type KvClientOptions } from './kv-client.ts';
import { type LockRecord, SURE_RATIO } from './lock-record.ts';

const LOCKS = 3;
export const LOCK_TTL_MS = 1_000;
const OVERSLEEP_RATIO = 0.1;

type LockClientOptions = Pick<KvClientOptions, 'random' | 'target' | 'isOver'> & {
  readonly record: LockRecord;
  readonly pause: (ms: number) => Promise<void>;
};

/** Never throws. */
export async function runLockClient(name: string, clientOptions: LockClientOptions): Promise<void> {
  const { record, random, target, isOver, pause } = clientOptions;
  const request = (lock: string, options: CallOptions) => {
    const api = target();
    return api && call(api, lock, options);
  };
  while (!isOver()) {
    const lock = `lock-${Math.floor(random() * LOCKS)}`;
    const requestedAt = performance.now();
    const taken = await request(lock, {
      method: 'PUT',
      query: { ttlMs: LOCK_TTL_MS, hold: 1 },
      headers: { 'If-None-Match': '*' },
      body: name,
    });
    if (taken?.status !== 201) {
      await pause(20);
      continue;
    }
    const fence = Number(taken.headers.get('roundel-fence') ?? Number.NaN);
    const grantedAt = performance.now();
    record.use(lock, fence);
    await pause(random() < OVERSLEEP_RATIO ? 2 * LOCK_TTL_MS : 5 * random());
    record.use(lock, fence);
    const heldUntil = Math.min(performance.now(), requestedAt + SURE_RATIO * LOCK_TTL_MS);
    record.granted({ lock, fence, requestedAt, grantedAt, heldUntil });
    await request(lock, { method: 'DELETE', headers: { 'If-Match': taken.headers.get('etag') ?? '' } });
  }
}

// A client that takes locks, uses what they protect, and releases them. Now and then it is paused for longer than its
// lock lasts, and goes on as if it still had it.
import type { ClientParts, Target } from './kv-client.ts';
import type { LockRecord } from './lock-record.ts';

const LOCKS = 3;
const TTL_MS = 1_000;
const TIMEOUT_MS = 8_000;
const OVERSLEEPS = 0.1;

type LockParts = Pick<ClientParts, 'random' | 'target' | 'isOver'> & {
  readonly record: LockRecord;
  readonly pause: (ms: number) => Promise<void>;
};

/** Never throws. */
export async function runLockClient(name: string, parts: LockParts): Promise<void> {
  const { record, random, target, isOver, pause } = parts;
  while (!isOver()) {
    const lock = `lock-${Math.floor(random() * LOCKS)}`;
    const askedAt = performance.now();
    const query = `?ttlMs=${TTL_MS}&hold=1`;
    const taken = await call(target(), lock + query, 'PUT', { 'If-None-Match': '*' }, name);
    if (taken?.status !== 201) {
      await pause(20);
      continue;
    }
    const fence = Number(taken.headers.get('roundel-fence') ?? Number.NaN);
    record.granted({ lock, fence, askedAt, answeredAt: performance.now() });
    record.use(lock, fence);
    await pause(random() < OVERSLEEPS ? 2 * TTL_MS : 5 * random());
    record.use(lock, fence);
    await call(target(), lock, 'DELETE', { 'If-Match': taken.headers.get('etag') ?? '' });
  }
}

/** Null if there was no answer. */
async function call(
  at: Target | null,
  path: string,
  method: string,
  headers: Record<string, string>,
  body: string | null = null,
): Promise<Response | null> {
  if (at === null) return null;
  try {
    const response = await fetch(`${at.url}/_roundel/v1/kv/torture/${path}`, {
      method,
      body,
      headers: { ...headers, Authorization: `Bearer ${at.token}` },
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    await response.arrayBuffer();
    return response;
  } catch {
    return null;
  }
}

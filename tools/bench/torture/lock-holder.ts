// A client that holds a lock across kills and resizes. Its ETag must still renew and release the lock afterwards.
import { type CallOptions, kvPath } from '../../../worker/api/client.ts';
import { pause } from '../support/until.ts';
import { type LockRecord, SURE_RATIO } from './lock-record.ts';
import type { Clients } from './resizing-clients.ts';

const LOCKS = 2;
const TTL_MS = 60_000;
const HOLD_MS_MAX = 600;

/** Runs until `clients.isOver`. */
export function runLockHolder(name: string, clients: Clients, record: LockRecord): Promise<void> {
  let requests = 0;
  return clients.loop(100, async () => {
    const lock = `long-${clients.below(LOCKS)}`;
    const request = (suffix: string, { headers, ...call }: CallOptions) =>
      clients.request(`${kvPath('locks', lock)}${suffix}`, {
        ...call,
        headers: { ...headers, 'Idempotency-Key': `${name}-${requests++}` },
      });
    const requestedAt = performance.now();
    const query = { ttlMs: TTL_MS, hold: 1 };
    const taken = await request('', { method: 'PUT', query, headers: { 'If-None-Match': '*' }, body: name });
    if (taken.status === 412) return;
    if (taken.status !== 201)
      return clients.recordViolation('responses', `PUT ${lock}: ${taken.status} ${taken.text}`);
    const grantedAt = performance.now();
    const fence = Number(taken.headers.get('roundel-fence') ?? Number.NaN);
    const headers = { 'If-Match': taken.headers.get('etag') ?? '' };
    await pause(HOLD_MS_MAX * clients.random());
    const renewed = await request('/touch', { method: 'POST', headers, json: { ttlMs: TTL_MS } });
    const sureUntil = requestedAt + SURE_RATIO * TTL_MS;
    record.granted({
      lock,
      fence,
      requestedAt,
      grantedAt,
      heldUntil: Math.min(performance.now(), sureUntil),
    });
    const released = await request('', { method: 'DELETE', headers });
    const fenceAfter = Number(renewed.headers.get('roundel-fence'));
    const isKept = renewed.status === 204 && fenceAfter === fence && released.status === 204;
    if (isKept || performance.now() > sureUntil) return;
    const seen = `renewal ${renewed.status} with fence ${fenceAfter}, release ${released.status}`;
    clients.recordViolation('locks', `${lock} with fence ${fence} was lost early: ${seen}`);
  });
}

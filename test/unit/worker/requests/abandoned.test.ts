// When the attempt of a write is aborted after its client has reset the connection. The cache is empty.
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { abortIfAbandoned } from '../../../../worker/data-plane/attempts/abandoned.ts';
import type { Permit } from '../../../../worker/data-plane/attempts/permit.ts';
import type { RequestContext } from '../../../../worker/data-plane/request/request-context.ts';
import { newBackendState } from '../../../../worker/isolate/backend-state.ts';
import { ClosedClients, WATCH_MS } from '../../../../worker/isolate/closed-clients.ts';

beforeEach(() => void vi.useFakeTimers({ now: 1_000 }));
afterEach(() => void vi.useRealTimers());

/** Returns a function that starts a write at one backend, which responds to nobody. */
function silentBackend() {
  const backend = { state: newBackendState(), record: () => ({ respondedAt: 0 }) };
  const edge = {
    identity: {},
    now: Date.now,
    closedClients: new ClosedClients(undefined, Date.now),
    shards: { router: { newest: () => ({ groups: [] }) } },
  };
  return () => {
    const [client, attempt] = [new AbortController(), new AbortController()];
    const ctx = { edge, request: client, snapshot: {}, state: { client: {} }, mayPurge: true };
    const permit = { backend, acquiredAt: Date.now() };
    const stop = abortIfAbandoned(ctx as unknown as RequestContext, permit as unknown as Permit, attempt);
    return { reset: () => client.abort(), stop, isAborted: () => attempt.signal.aborted };
  };
}

it('is aborted at a reset, unless its attempt has ended', async () => {
  const write = silentBackend();
  const writes = [write(), write(), write(), write()] as const;
  const [resets, endsEarly, endsLate] = writes;
  endsEarly.stop?.();
  await vi.advanceTimersByTimeAsync(WATCH_MS);
  endsLate.stop?.();
  for (const { reset } of [resets, endsEarly, endsLate]) reset();
  await vi.advanceTimersByTimeAsync(0);
  expect(writes.map(({ isAborted }) => isAborted())).toEqual([true, false, false, false]);
});

it('is not taken for the probe of a frozen backend in a crowd that resets at once', async () => {
  const write = silentBackend();
  const crowd = [];
  for (let i = 0; i < 20; i++) {
    crowd.push(write());
    crowd[i]?.reset();
    await vi.advanceTimersByTimeAsync(10);
  }
  await vi.advanceTimersByTimeAsync(WATCH_MS);
  expect(crowd.filter(({ isAborted }) => isAborted())).toHaveLength(20);
});

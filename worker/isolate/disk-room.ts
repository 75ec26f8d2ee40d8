// When another program has filled a self-hosted disk, the cache stays until a write needs its space.
// Their objects may then be unable to open, so the edge asks the supervisor for them (local/disk/disk-keeper.ts).
import type { PurgeCoordinatorRpc } from '../../durable-objects/interfaces/purge-coordinator.ts';
import { within } from '../../runtime/waiting.ts';

const TIMEOUT_MS = 3_000;
/** Failing shard calls ask at most this often. */
export const ROOM_INTERVAL_MS = 500;

/** Never rejects. */
export async function makeRoomIfFull(env: object): Promise<void> {
  const disk = (env as { readonly ROUNDEL_DISK?: Fetcher }).ROUNDEL_DISK;
  // A plain variable with that name is not a service binding.
  if (typeof disk?.fetch === 'function')
    await within(
      disk.fetch('http://disk/room').catch(() => {}),
      TIMEOUT_MS,
    );
}

export function withRoomForPurges(coordinator: PurgeCoordinatorRpc, env: object): PurgeCoordinatorRpc {
  if (!('ROUNDEL_DISK' in env)) return coordinator;
  const purge: PurgeCoordinatorRpc['purge'] = (request) =>
    makeRoomIfFull(env).then(() => coordinator.purge(request));
  // A stub's methods cannot be listed, and must be called on the stub.
  const methods = coordinator as unknown as Record<PropertyKey, (...args: unknown[]) => unknown>;
  return new Proxy({} as PurgeCoordinatorRpc, {
    get: (_, name) => (name === 'purge' ? purge : (...args: unknown[]) => methods[name]?.(...args)),
  });
}

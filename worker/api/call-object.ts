// Calls Durable Objects for the admin API with a timeout, among them the Directory (which stores the configuration and
// the shard map) and the telemetry object. A failure becomes a 503 that names what could not be reached.
import type { DirectoryRpc, ShardMap } from '../../durable-objects/interfaces/directory.ts';
import type { TelemetryRpc } from '../../durable-objects/interfaces/telemetry.ts';
import type { Background } from '../../runtime/waiting.ts';
import type { Edge, EdgeSnapshot } from '../isolate/edge.ts';
import type { Call } from './operation.ts';
import { Problem, type ProblemCode } from './problem.ts';

const RETRY_AFTER = { 'retry-after': '1' };

/**
 * `action` completes "Cannot …", such as "read the configuration". Throws a problem with `code` on failure or timeout,
 * but passes on a problem that `invoke` throws.
 */
export async function callObject<T>(
  code: ProblemCode,
  action: string,
  timeoutMs: number,
  invoke: () => Promise<T>,
): Promise<T> {
  let timer: ReturnType<typeof setTimeout> | null = null;
  const timeout = new Promise<never>((_resolve, reject) => {
    timer = setTimeout(() => reject(new Error(`no response within ${timeoutMs} ms`)), timeoutMs);
  });
  try {
    return await Promise.race([invoke(), timeout]);
  } catch (error) {
    if (error instanceof Problem) throw error;
    const why = error instanceof Error ? error.message : String(error);
    throw new Problem(code, `Cannot ${action}: ${why}`, { headers: RETRY_AFTER });
  } finally {
    clearTimeout(timer);
  }
}

const DIRECTORY_TIMEOUT_MS = 10_000;

export function callDirectory<T>(
  call: Pick<Call, 'edge'>,
  action: string,
  invoke: (directory: DirectoryRpc) => Promise<T>,
): Promise<T> {
  return callObject('directory-unavailable', action, DIRECTORY_TIMEOUT_MS, () =>
    invoke(call.edge.directory()),
  );
}

/** A call of the control plane, or a Worker that uses this one as a library. */
export interface Caller {
  readonly edge: Edge;
  readonly context: Background;
}

/** Returns this isolate's snapshot of the configuration and shard map. Throws 503 if it has none yet. */
export async function snapshotOf(call: Caller): Promise<EdgeSnapshot> {
  const snapshot = await call.edge.snapshots.current(call.context);
  if (snapshot) return snapshot;
  const { missingBindings } = call.edge;
  if (missingBindings) throw new Problem('no-config', `Cannot respond: ${missingBindings}`);
  const why = call.edge.snapshots.refusal() ?? 'this isolate has not reached the Directory yet';
  throw new Problem('no-config', `Cannot respond: ${why}`, { headers: RETRY_AFTER });
}

export async function shardMapOf(call: Caller): Promise<ShardMap> {
  return (await snapshotOf(call)).shardMap;
}

/** Reads the map from the Directory, because this isolate's copy may predate a shard reset. */
export function latestShardMap(call: Pick<Caller, 'edge'>): Promise<ShardMap> {
  return callDirectory(call, 'read the shard map', (directory) => directory.shardMap());
}

export const TELEMETRY_TIMEOUT_MS = 5_000;

/** `action` completes "Cannot …", such as "read the events". */
export function callTelemetry<T>(
  call: Pick<Call, 'edge'>,
  action: string,
  invoke: (telemetry: TelemetryRpc) => Promise<T>,
): Promise<T> {
  return callObject('telemetry-unavailable', action, TELEMETRY_TIMEOUT_MS, () =>
    invoke(call.edge.telemetryObject()),
  );
}

/** Like `callTelemetry`, after this isolate has reported what it has counted. */
export function readTelemetry<T>(
  call: Pick<Call, 'edge'>,
  action: string,
  read: (telemetry: TelemetryRpc) => Promise<T>,
): Promise<T> {
  return callTelemetry(call, action, async (telemetry) => {
    await call.edge.telemetry.flush();
    return read(telemetry);
  });
}

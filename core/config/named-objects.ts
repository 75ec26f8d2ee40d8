// Returns stubs for the Durable Objects that are addressed by name: the singletons and the health monitors. An object
// stays in the region that its first caller's location hint chose, so all callers must give the same hint.
import { VANTAGE_DEFAULT } from './schema/health-checks.ts';
import { REGIONS, type Region } from './values/regions.ts';

/** The part of a Durable Object namespace that is needed here. */
export interface Namespace {
  idFromName(name: string): object;
  /** Returns a stub. Of the options only `locationHint` is used. */
  get(id: object, options: object): unknown;
}

/** There is one object of each name. */
export type SingleObject = 'backup-driver' | 'directory' | 'purge-coordinator' | 'shard-driver' | 'telemetry';

/**
 * The runtime's type of a stub does not include the methods of its class, which are in durable-objects/interfaces.
 */
export function singleObject<Rpc>(namespace: Namespace, name: SingleObject, home: Region): Rpc {
  return namespace.get(namespace.idFromName(name), { locationHint: home }) as Rpc;
}

/**
 * Returns the stub of a pool's health monitor in one vantage (a region from which backends are probed). A pool without
 * vantages has one monitor, near its first caller.
 */
export function healthMonitor<Rpc>(namespace: Namespace, pool: string, vantage: string): Rpc {
  const options = vantage === VANTAGE_DEFAULT ? {} : { locationHint: vantage };
  return namespace.get(namespace.idFromName(`${pool}/${vantage}`), options) as Rpc;
}

/** The region of the singleton objects. `setting` is ROUNDEL_HOME, `regions` those of the shards, as far as known. */
export function homeOf(setting: string | undefined, regions: readonly Region[] = REGIONS): Region {
  return REGIONS.find((region) => region === setting) ?? regions[0] ?? REGIONS[0];
}

/** Why ROUNDEL_HOME has no effect. Null if it has one, or is not set. */
export function homeProblem(setting: string | undefined): string | null {
  if (!setting || REGIONS.some((region) => region === setting)) return null;
  return `must be one of ${REGIONS.join(', ')}`;
}

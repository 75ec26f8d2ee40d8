// The Durable Objects that have a name, and the region in which they are created. An object stays where the hint of
// its first caller put it, so all callers must give the same hint.
import { VANTAGE_DEFAULT } from './schema/health-checks.ts';
import { REGIONS, type Region } from './schema/regions.ts';

/** The part of a Durable Object namespace that is needed here. */
interface Namespace {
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

/** A pool has a monitor in each of its vantage regions. A pool without vantages has one, near its first caller. */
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

// Finds a pool's members in DNS: from the addresses of a name, or from its SRV records (RFC 2782). The caller supplies
// the queries.
import type { DnsDiscovery } from '../../core/config/schema/discovery-schema.ts';
import { parseOriginUrl } from '../../core/config/schema/origin-url.ts';
import { type Found, MEMBERS_MAX } from '../../core/discovery/lookup-state.ts';
import { type Member, memberAt } from '../../core/discovery/members.ts';

interface Service {
  readonly target: string;
  readonly port: number;
  readonly priority: number;
  readonly weight: number;
}

/** A message may have records of other types too, which are never read. */
export type DnsRecord =
  | { readonly type: 'A' | 'AAAA' | 'CNAME' | 'NS'; readonly name: string; readonly data: string }
  | { readonly type: 'SRV'; readonly name: string; readonly data: Service };

export interface DnsAnswer {
  readonly answers: readonly DnsRecord[];
  readonly additionals: readonly DnsRecord[];
}

/** Rejects if there is no valid answer. A name that does not exist has an answer without records. */
export type Query = (name: string, type: 'A' | 'AAAA' | 'SRV') => Promise<DnsAnswer>;

const WEIGHT_MAX = 1_000;
const ALIASES_MAX = 8;
/** The platform lets one invocation wait for six connections, and health checks need some of them. */
const QUERIES_AT_ONCE = 4;

export const canonicalName = (name: string): string => name.toLowerCase().replace(/\.$/, '');

/** Rejects if any query does, since a partial list would remove backends that work. */
export async function findInDns(discovery: DnsDiscovery, query: Query): Promise<Found> {
  const name = canonicalName(discovery.name);
  if (discovery.type === 'dns') {
    const hosts = await queryAddresses(name, query);
    return { members: hosts.flatMap((host) => memberOf(`http://${host}:${discovery.port}`)), skipped: [] };
  }
  const { answers, additionals } = await query(name, 'SRV');
  const services = recordsOf(name, answers)
    .flatMap((record) =>
      record.type === 'SRV' ? { ...record.data, target: canonicalName(record.data.target) } : [],
    )
    // The target "." says that the service is not offered.
    .filter(({ target }) => target !== '');
  const { scheme } = discovery;
  const isValid = ({ target, port }: Service) =>
    !/[/:]/.test(target) && parseOriginUrl(`http://${target}:${port}`).ok;
  const targets = services.filter(isValid).map(({ target }) => target);
  const addresses = scheme === 'http' ? await addressesOfTargets(targets, additionals, query) : null;
  // Small weights are kept as they are, so that they compare with those of configured backends.
  const scale = WEIGHT_MAX / Math.max(WEIGHT_MAX, ...services.map(({ weight }) => weight));
  const skipped: string[] = [];
  const members = services.flatMap((service) => {
    const { target, port, priority, weight } = service;
    const hosts = !isValid(service) ? [] : (addresses?.get(target) ?? (addresses ? [] : [target]));
    if (hosts.length === 0)
      skipped.push(`the record of ${target.slice(0, 253)}:${port}: it has no usable address`);
    const scaled = Math.max(1, Math.round(weight * scale));
    return hosts.flatMap((host) => memberOf(`${scheme}://${host}:${port}`, scaled, priority));
  });
  return { members, skipped };
}

function memberOf(url: string, weight?: number, priority?: number): Member[] {
  const parsed = parseOriginUrl(url);
  return parsed.ok ? [memberAt(parsed.url, weight, priority)] : [];
}

async function addressesOfTargets(
  targets: readonly string[],
  additionals: readonly DnsRecord[],
  query: Query,
) {
  const addresses = new Map(targets.map((target) => [target, addressesIn(target, additionals)]));
  const missing = [...addresses].flatMap(([target, hosts]) => (hosts.length === 0 ? target : []));
  const waiting = missing.sort().slice(0, MEMBERS_MAX);
  while (waiting.length > 0) {
    const resolve = async (target: string) => addresses.set(target, await queryAddresses(target, query));
    await Promise.all(waiting.splice(0, QUERIES_AT_ONCE).map(resolve));
  }
  return addresses;
}

async function queryAddresses(name: string, query: Query): Promise<string[]> {
  const hosts = addressesIn(name, (await query(name, 'A')).answers);
  return hosts.length > 0 ? hosts : addressesIn(name, (await query(name, 'AAAA')).answers);
}

/** As hosts of URLs. IPv6 counts only without IPv4, or a host with both would be two backends. */
function addressesIn(name: string, records: readonly DnsRecord[]): string[] {
  const own = recordsOf(name, records);
  const hosts = own.flatMap((record) => (record.type === 'A' ? record.data : []));
  return hosts.length > 0
    ? hosts
    : own.flatMap((record) => (record.type === 'AAAA' ? `[${record.data}]` : []));
}

/** The records of the name, or of the name that it is an alias of. */
function recordsOf(name: string, records: readonly DnsRecord[], aliasesLeft = ALIASES_MAX): DnsRecord[] {
  const own = records.filter((record) => canonicalName(record.name) === name);
  const [alias] = own.flatMap((record) => (record.type === 'CNAME' ? canonicalName(record.data) : []));
  return alias === undefined || aliasesLeft === 0 ? own : recordsOf(alias, records, aliasesLeft - 1);
}

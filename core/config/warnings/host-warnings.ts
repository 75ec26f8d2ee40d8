// Warns when the pools of one route send different Hosts. An application that compares Host with Origin then refuses
// forms in one of them, which shows only for a share of the visitors, or only during an outage.
import type { Config, ConfigDocument, Pool, Route } from '../schema/schema.ts';
import { type FieldError, formatPath } from '../values/field-error.ts';
import { getOwn } from '../values/json.ts';
import type { ReportIssue } from '../values/refuse.ts';

const OWN = "each backend's own Host";
const CLIENTS = "the client's Host";

interface Mismatch {
  readonly route: string;
  /** The route's `pool`, or else the first of its `split`. */
  readonly main: string;
  readonly other: string;
}

/** Where a pool has no setting for its Host, the difference is probably an oversight. */
export function warnAboutHosts(
  config: Config,
  document: Pick<ConfigDocument, 'pools'>,
  warn: ReportIssue,
): void {
  const hosts = hostsOf(config);
  for (const mismatch of mismatchesOf(config, hosts)) {
    const unset = unsetPoolOf(mismatch, hosts, document);
    if (unset === undefined) continue;
    const peer = unset === mismatch.main ? mismatch.other : mismatch.main;
    const remedy = hosts.get(peer) === CLIENTS ? 'set it to true' : 'give its backends that `hostHeader`';
    warn(
      ['pools', unset, 'passHost'],
      `is not set, so ${difference(mismatch, hosts)}: ${remedy}, or set it to false if the pool needs its own Host`,
    );
  }
}

/** A difference that both pools state may be meant, as for a maintenance page. Only the change that makes it says so. */
export function newHostDifferences(before: Config, after: Config, document: ConfigDocument): FieldError[] {
  const [hostsBefore, hosts] = [hostsOf(before), hostsOf(after)];
  const known = new Set(mismatchesOf(before, hostsBefore).map(pairOf));
  return mismatchesOf(after, hosts)
    .filter(
      (mismatch) => !known.has(pairOf(mismatch)) && unsetPoolOf(mismatch, hosts, document) === undefined,
    )
    .map((mismatch) => ({
      path: formatPath(['pools', mismatch.other, 'passHost']),
      message: `${difference(mismatch, hosts)}: if both run the same application, give them the same \`passHost\` and \`hostHeader\``,
    }));
}

/** What each pool sends, in words. */
type Hosts = ReadonlyMap<string, string>;

const hostsOf = ({ pools }: Config): Hosts =>
  new Map(Object.entries(pools).map(([name, pool]) => [name, hostOf(pool)]));

function hostOf({ backends, passHost }: Pool): string {
  const [named, ...others] = new Set(backends.map(({ hostHeader }) => hostHeader?.toLowerCase()));
  if (named !== undefined && others.length === 0) return `the Host ${named}`;
  return passHost ? CLIENTS : OWN;
}

const pairOf = ({ main, other }: Mismatch): string => [main, other].sort().join(' ');

const difference = ({ route, main, other }: Mismatch, hosts: Hosts): string =>
  `route "${route}" sends ${hosts.get(main)} to the pool "${main}", but ${hosts.get(other)} to "${other}"`;

const unsetPoolOf = (
  { main, other }: Mismatch,
  hosts: Hosts,
  { pools }: Pick<ConfigDocument, 'pools'>,
): string | undefined =>
  [other, main].find(
    (name) => hosts.get(name) === OWN && getOwn(getOwn(pools, name), 'passHost') === undefined,
  );

/** Each pair of pools once. O(routes × pools of a route). */
function mismatchesOf({ routes, pools }: Config, hosts: Hosts): Mismatch[] {
  const byPair = new Map<string, Mismatch>();
  const seen = new Set<string>();
  for (const route of routes) {
    const named = poolsNamedBy(route);
    const [main] = named;
    if (main === undefined || seen.has(named.join(' '))) continue;
    seen.add(named.join(' '));
    const reached = new Set(named);
    for (const other of reached) {
      const fallback = pools[other]?.fallbackPool;
      if (fallback !== undefined) reached.add(fallback);
      const mismatch = { route: route.id, main, other };
      if (hosts.get(other) !== hosts.get(main) && !byPair.has(pairOf(mismatch)))
        byPair.set(pairOf(mismatch), mismatch);
    }
  }
  return [...byPair.values()];
}

const poolsNamedBy = ({ pool, split = [], mirror }: Route): string[] =>
  [pool, ...split.map((part) => part.pool), mirror?.pool].filter((name) => name !== undefined);

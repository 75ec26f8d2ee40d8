// Compares the alerts and the status of a site with its faults.
import type { Status } from '../../../core/control-plane/api/status.ts';
import { type Alert, type Claim, claimsOfAlert, claimsOfStatus, untruthOf } from './claims.ts';
import type { Subject, WatchedHistory, WatchedSite } from './model.ts';
import { Truth } from './truth.ts';

/** Each list has the names of subjects, or describes messages. */
export interface Findings {
  readonly failing: string[];
  readonly missed: string[];
  /** No alert names it, but that of its pool is open. */
  readonly covered: string[];
  readonly late: string[];
  readonly unended: string[];
  /** An alert without a fault, or a page for a fault that is worth a warning. */
  readonly needless: string[];
  /** It names a pool, backend, URL, cause or time that is not the fault's. */
  readonly untrue: string[];
  readonly messages: string[];
}

const DEADLINE_MS = 75_000;
/** Without probes, only a timeout shows that a backend is frozen, and an attempt may take 60 s. */
const UNPROBED_FREEZE_DEADLINE_MS = 105_000;
/** A backend is under traffic if it got a visit this often before its fault. */
const VISIT_GAP_MS = 6_000;

const keyOf = ({ type, subject }: Alert): string => `${type} ${subject}`;

export function judge(site: WatchedSite, history: WatchedHistory): Findings {
  const { subjects, mustNotPage } = site;
  const alerts = (history.owner?.alerts ?? []) as Alert[];
  const began = alerts.filter(({ state }) => state === 'began');
  const failing = subjects.filter(
    ({ server, fromMs }) =>
      server === undefined ||
      history.fetches.filter((one) => one.purpose === 'visit' && one.server === server && one.sentMs < fromMs)
        .length >=
        fromMs / VISIT_GAP_MS,
  );
  const naming = ({ pattern, fromMs, mustPage }: Subject) =>
    began.filter(
      (one) =>
        one.atMs > fromMs &&
        RegExp(pattern).test(`${keyOf(one)} ${one.what}`) &&
        (!mustPage || one.severity === 'error'),
    );
  const namesOf = (matches: (named: Alert[], subject: Subject) => boolean) =>
    failing.filter((one) => matches(naming(one), one)).map(({ name }) => name);
  const endOf = (alert: Alert) =>
    alerts.slice(alerts.indexOf(alert)).find((one) => one.state === 'ended' && keyOf(one) === keyOf(alert));
  const isUnprobedFreeze = site.pauses.length > 0 && site.config.pools?.web?.health === undefined;
  const dueMsOf = ({ pool, fromMs }: Subject) =>
    fromMs +
    (isUnprobedFreeze && pool === 'web' && fromMs === site.pauses[0]?.fromMs
      ? UNPROBED_FREEZE_DEADLINE_MS
      : DEADLINE_MS);
  const isCovered = ({ pool, fromMs, mustPage }: Subject) =>
    !mustPage &&
    began.some(
      (one) =>
        one.pool === pool &&
        one.atMs <= fromMs + DEADLINE_MS &&
        (endOf(one)?.atMs ?? Infinity) > fromMs + DEADLINE_MS,
    );
  const needless = began.filter(
    ({ severity }) => subjects.length === 0 || (mustNotPage && severity === 'error'),
  );
  return {
    failing: namesOf(() => true),
    missed: namesOf((named, subject) => named.length === 0 && !isCovered(subject)),
    covered: namesOf((named, subject) => named.length === 0 && isCovered(subject)),
    late: namesOf(([first], subject) => first !== undefined && first.atMs > dueMsOf(subject)),
    // An end that comes while the fault lasts does not count.
    unended: namesOf(
      (named, { untilMs }) =>
        named.length > 0 &&
        untilMs < (site.visits.at(-1)?.atMs ?? 0) &&
        !(named.every(endOf) && named.some((one) => (endOf(one)?.atMs ?? 0) > untilMs)),
    ),
    needless: needless.map(keyOf),
    untrue: untruthsOf(site, history),
    messages: alerts.map(keyOf),
  };
}

function untruthsOf(site: WatchedSite, history: WatchedHistory): string[] {
  const { alerts = [], replies = [], startedAt = 0 } = history.owner ?? {};
  const truth = new Truth(site, history);
  const claims: Claim[] = [
    ...(alerts as Alert[]).flatMap((alert) => claimsOfAlert(alert, startedAt)),
    ...(site.calls ?? []).flatMap(({ path, atMs }, i) =>
      // The call takes up to a second.
      path === 'status' ? claimsOfStatus(replies[i] as Status, atMs + 1_000, startedAt) : [],
    ),
  ];
  const untruths = claims.flatMap((claim) => {
    const part = untruthOf(claim, truth);
    const { source, atMs, type, subject, what } = claim;
    return part
      ? `${part} in the ${source} at ${Math.round(atMs / 1_000)} s, ${type} ${subject}: ${what}`
      : [];
  });
  return [...new Set(untruths)];
}

// Compares the alerts of a site with its faults. It reads only the fields that every release sends.
import type { History, OwnerView } from '../harm/model/history.ts';
import type { Subject, WatchedSite } from './sites.ts';

type Alert = OwnerView['alerts'][number];

/** Each list has the names of subjects, or the keys of alerts. */
export interface Verdict {
  readonly failing: string[];
  readonly missed: string[];
  /** Named after more than a minute. */
  readonly late: string[];
  readonly unended: string[];
  readonly needless: string[];
  readonly messages: string[];
}

const DEADLINE_MS = 60_000;
/** A backend is under traffic if it got a visit this often before its fault. */
const VISIT_GAP_MS = 6_000;

const keyOf = ({ type, subject }: Alert): string => `${type} ${subject}`;

export function judge({ subjects }: WatchedSite, { owner, fetches }: History): Verdict {
  const alerts = owner?.alerts ?? [];
  const began = alerts.filter(({ state }) => state === 'began');
  const failing = subjects.filter(
    ({ server, fromMs }) =>
      server === undefined ||
      fetches.filter((one) => one.purpose === 'visit' && one.server === server && one.sentMs < fromMs)
        .length >=
        fromMs / VISIT_GAP_MS,
  );
  const naming = ({ pattern, fromMs }: Subject) =>
    began.filter((one) => one.atMs > fromMs && pattern.test(`${keyOf(one)} ${one.what}`));
  const namesOf = (matches: (named: Alert[], subject: Subject) => boolean) =>
    failing.filter((one) => matches(naming(one), one)).map(({ name }) => name);
  const endOf = (alert: Alert) =>
    alerts.slice(alerts.indexOf(alert)).find((one) => one.state === 'ended' && keyOf(one) === keyOf(alert));
  return {
    failing: namesOf(() => true),
    missed: namesOf((named) => named.length === 0),
    late: namesOf(([first], { fromMs }) => first !== undefined && first.atMs > fromMs + DEADLINE_MS),
    // An end that comes while the fault lasts does not count.
    unended: namesOf(
      (named, { untilMs }) =>
        named.length > 0 && !(named.every(endOf) && named.some((one) => (endOf(one)?.atMs ?? 0) > untilMs)),
    ),
    needless: subjects.length === 0 ? began.map(keyOf) : [],
    messages: alerts.map(keyOf),
  };
}

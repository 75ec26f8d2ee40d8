// Checks what alerts and the status say against the truth: the pool, backend, URL, cause and time that they name.
import type { Status } from '../../../core/control-plane/api/status.ts';
import type { OwnerView } from '../harm/model/history.ts';
import { type Cause, type Failure, type InjectedFault, pathOf, type Truth } from './truth.ts';

/** The fields that 0.5.0 lacks are optional. */
export type Alert = OwnerView['alerts'][number] & {
  readonly severity: string;
  readonly since: string;
  readonly pool?: string;
  readonly problems?: readonly Pick<Claim, 'type' | 'subject' | 'what'>[];
};

/** One problem, as the owner has read it. */
export interface Claim {
  readonly source: 'alert' | 'status';
  readonly atMs: number;
  readonly type: string;
  readonly subject: string;
  readonly what: string;
  readonly sinceMs?: number | undefined;
  readonly pool?: string | undefined;
}

/** Attempts are dated to the start of an interval of this length. */
const EARLY_MS = 10_000;
/** A request that meets the end of a fault may time out this much later. */
const LATE_MS = 35_000;
/** The status takes its cause from the last minute, which isolates may report late. */
const WINDOW_MS = 60_000;
const REPORT_MS = 25_000;

export function claimsOfAlert(alert: Alert, startedAt: number): Claim[] {
  const { atMs, type, subject, what, pool, isUpdate, problems = [] } = alert;
  // The text of an update begins with its news.
  const own = isUpdate ? '' : (what.split('; ')[0] ?? '');
  const sinceMs = Date.parse(alert.since) - startedAt;
  return [{ type, subject, what: own, pool, sinceMs }, ...problems].map((one) => ({
    ...one,
    source: 'alert',
    atMs,
  }));
}

export const claimsOfStatus = ({ problems }: Status, atMs: number, startedAt: number): Claim[] =>
  problems.map(({ kind = 'warning', subject, what, since }) => ({
    source: 'status',
    atMs,
    type: kind,
    subject,
    what,
    sinceMs: since === null ? undefined : since - startedAt,
  }));

const CAUSES: readonly (readonly [Cause, RegExp])[] = [
  ['own', /without contacting a backend|from the cache/],
  ['timeout', /no response headers|no response within|timed out|stopped responding/],
  ['delay', /overdue/],
  ['connection', /connection (refused|closed|lost)|\b52[0-3]\b/],
  ['status', /status \d+, expected|returned 5xx|with 404/],
];

/** What a claim names. */
interface Names {
  readonly pool: string | undefined;
  readonly server: string | undefined;
  readonly path: string | undefined;
  readonly cause: Cause | undefined;
  readonly status: number | undefined;
}

function namesOf({ type, subject, what, pool: ownPool }: Claim, truth: Truth): Names {
  const [, backendsPool, server] = /(\w+)\/(\w+\.test)/.exec(`${subject} ${what}`) ?? [];
  const target = /shop\.test(\/[^\s,:]*)/.exec(what)?.[1];
  const route = type === 'request-failed' ? subject : /on route (\w+)/.exec(what)?.[1];
  const isOfPool = /^(pool-|panic|high-error-ratio)/.test(type) && subject !== 'traffic';
  const status = /status (\d+), expected/.exec(what)?.[1];
  return {
    pool:
      backendsPool ??
      (isOfPool ? subject : undefined) ??
      (route && truth.poolOfRoute(route)) ??
      (target && truth.poolOfPath(target)) ??
      ownPool,
    server,
    path: target && pathOf(target),
    cause: CAUSES.find(([, pattern]) => pattern.test(what))?.[0],
    status: status === undefined ? undefined : Number(status),
  };
}

/** Which part of the claim is untrue, or null. */
export function untruthOf(claim: Claim, truth: Truth): string | null {
  const names = namesOf(claim, truth);
  const { pool, server, path, cause, status } = names;
  const { sinceMs } = claim;
  const conditions: [string, (fault: InjectedFault) => boolean][] = [
    ['fault', (one) => one.fromMs <= claim.atMs],
    ['pool', (one) => (pool ?? one.pool) === one.pool],
    // A broken URL is also the fault of a pool's only backend, which has the pool's name, and of those that are probed at it.
    ['backend', (one) => !server || (one.server ?? `${one.pool}.test`) === server || truth.failsProbes(one)],
    ['URL', (one) => !path || (one.path ?? path) === path],
    ['cause', (one) => !cause || (one.causes.includes(cause) && (status ?? one.status) === one.status)],
  ];
  let faults = truth.faults;
  for (const [part, matches] of conditions) {
    faults = faults.filter(matches);
    if (faults.length === 0) return part;
  }
  // The site's failures may have begun with another fault than the one that has most of them.
  const dating = claim.subject === 'traffic' || claim.type === 'request-failed' ? truth.faults : faults;
  const isDated = ({ fromMs, untilMs }: InjectedFault) =>
    sinceMs === undefined || (fromMs - EARLY_MS <= sinceMs && sinceMs - LATE_MS <= untilMs);
  if (!dating.some(isDated)) return 'time';
  if (claim.pool !== undefined && claim.pool !== pool) return 'pool';
  return untrueShare(claim, names, truth);
}

/** The URL and the cause beside the site's error ratio must be those of most of its failures. */
function untrueShare(claim: Claim, { pool, server, path, cause }: Names, truth: Truth): string | null {
  const [, count, share] = /\((\d+) of \d+ requests\)(?:, (all|most) for)?/.exec(claim.what) ?? [];
  const isOfSite = claim.type === 'high-error-ratio' && claim.subject === 'traffic' && count !== undefined;
  if (!isOfSite) return null;
  const failures = truth.failures.filter((one) => one.atMs <= claim.atMs && (path ?? one.path) === one.path);
  if (share && failures.length < Number(count) / (share === 'all' ? 1 : 2)) return 'URL';
  if (cause === undefined) return null;
  const hasCause = (one: Failure) =>
    cause === 'status' ? one.isOfBackend : !one.isOfBackend && (!server || one.pool === pool);
  // An alert keeps the cause with which its outage began.
  const ends = failures.filter(({ atMs }) => claim.source === 'alert' || atMs > claim.atMs - REPORT_MS);
  const explainsMinute = ({ atMs: endMs }: Pick<Failure, 'atMs'>): boolean => {
    const minute = failures.filter(({ atMs }) => atMs > endMs - WINDOW_MS && atMs <= endMs);
    return minute.filter(hasCause).length >= Math.max(2, minute.length / 3);
  };
  return [...ends, ...failures.slice(-1)].some(explainsMinute) ? null : 'cause';
}

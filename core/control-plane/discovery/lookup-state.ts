// What a health monitor remembers about its pool's service discovery, and how lookups and failing backends change it.
// A backend that the last lookup did not confirm is held: it stays for a limited time.
import { REFUSED } from '../../http/origins/failure-cause.ts';
import { areSameBackends, type DiscoveredBackend, type Hold } from './discovered-backends.ts';

export const DISCOVERED_MAX = 1_000;
/** Answers can be partial, as Cloud Map's are, or briefly empty: Consul answers NXDOMAIN while all its checks fail. */
const HOLD_MS = 30_000;
/** A failed lookup says nothing against a backend, and an operator needs time to repair the resolver. */
const FAILED_LOOKUP_HOLD_MS = 3_600_000;
export const LOOKUP_TIMEOUT_MS = 2_000;
/** How long requests wait for a pool's first list. It is enough for three silent resolvers. */
export const FIRST_LIST_MS = 8_000;
/** A successful lookup that is this much overdue means that Roundel or its shards were down. */
const OUTAGE_MS_MIN = 5_000;
/** The shortest time between two lookups that failing backends trigger. */
const SPACING_MS = 1_000;
/** The first of `skipped` if there are too many backends. */
export const OVERFLOW = `all backends after the first ${DISCOVERED_MAX}`;
const SKIPPED_MAX = 100;
const ERROR_LENGTH_MAX = 500;

export interface Found {
  readonly backends: readonly DiscoveredBackend[];
  /** The ids of known backends about which the lookup says nothing, because a part of it failed. */
  readonly unresolved?: readonly string[];
  /** A sentence for each key or record that cannot be used. */
  readonly skipped: readonly string[];
}

/** What the Directory is told. */
export interface Findings {
  /** Null while requests wait for the first list. It leaves the Directory's list as it is. */
  readonly members: readonly DiscoveredBackend[] | null;
  readonly skipped: readonly string[];
  /** Why the last lookup failed; null if it succeeded. */
  readonly error: string | null;
}

/** Times are epoch ms. */
export interface LookupState {
  /** Stays the same object until it changes. Null before the first lookup. */
  readonly findings: Findings | null;
  readonly nextAt: number;
  readonly startedAt?: number;
  readonly firstFailureAt?: number;
  readonly lastSuccessAt: number | null;
  /** Since when every lookup has found nothing. */
  readonly emptySince: number | null;
  /** When each backend last failed, by id. A failure counts for `HOLD_MS`. */
  readonly failedAt?: Readonly<Record<string, number>>;
  /** The same for the contact `vacated` alone. */
  readonly vacatedAt?: Readonly<Record<string, number>> | undefined;
}

/** What the operator is shown. */
export interface LookupStatus extends Pick<LookupState, 'lastSuccessAt' | 'emptySince'> {
  readonly lastError: string | null;
  readonly skipped: readonly string[];
}

export const NO_LOOKUP_YET: LookupState = {
  findings: null,
  nextAt: 0,
  lastSuccessAt: null,
  emptySince: null,
};

/** `known` is the list before the lookup. Until one has succeeded, lookups are retried with a backoff. */
export function afterFailure(
  state: LookupState,
  known: readonly DiscoveredBackend[],
  reason: string,
  nowMs: number,
): LookupState {
  const { findings: before, firstFailureAt = nowMs, lastSuccessAt } = state;
  const waited = (nowMs - firstFailureAt) / FIRST_LIST_MS;
  const isAwaited = !before?.members && known.length === 0 && waited < 1;
  const members = isAwaited ? null : known.flatMap((backend) => held(state, backend, 'lookup-failed', nowMs));
  const findings = { members, skipped: before?.skipped ?? [], error: reason.slice(0, ERROR_LENGTH_MAX) };
  const retryAt = lastSuccessAt === null ? nowMs + Math.ceil(SPACING_MS * Math.max(0.5, waited)) : Infinity;
  const nextAt = Math.min(state.nextAt, retryAt);
  return withFindings({ ...state, emptySince: null, firstFailureAt, nextAt }, findings, nowMs);
}

export function afterSuccess(
  state: LookupState,
  known: readonly DiscoveredBackend[],
  found: Found,
  { type, intervalMs }: { readonly type: string; readonly intervalMs: number },
  nowMs: number,
): LookupState {
  const all = sortedOnce(found.backends);
  const unlisted = new Map(known.map((backend) => [backend.id, backend]));
  const listed = all.slice(0, DISCOVERED_MAX).map((backend): DiscoveredBackend => {
    const hasFailed = unlisted.has(backend.id)
      ? unlisted.get(backend.id)?.hasFailed
      : hasFailedLately(state, backend.id, nowMs);
    unlisted.delete(backend.id);
    return hasFailed ? { ...backend, hasFailed } : backend;
  });
  const isAfterOutage = type === 'kv' && nowMs - (state.lastSuccessAt ?? nowMs) > intervalMs + OUTAGE_MS_MIN;
  const unresolved = new Set(found.unresolved);
  const kept = [...unlisted.values()].flatMap((backend) => {
    const reason = isAfterOutage ? 'renewing' : unresolved.has(backend.id) ? 'lookup-failed' : 'omitted';
    return held(state, backend, reason, nowMs);
  });
  const overflow = all.length > DISCOVERED_MAX ? [OVERFLOW] : [];
  const findings = {
    members: sortedOnce([...listed, ...kept].slice(0, DISCOVERED_MAX)),
    skipped: [...overflow, ...[...new Set(found.skipped)].sort()].slice(0, SKIPPED_MAX),
    error: null,
  };
  const emptySince = all.length === 0 ? (state.emptySince ?? nowMs) : null;
  return withFindings({ ...state, lastSuccessAt: nowMs, emptySince }, findings, nowMs);
}

/** The result of a probe, or of an edge's connection. `vacated`: the address may have changed hands. */
export type Contact = 'passed' | 'failed' | 'unreachable' | 'vacated';

/** A 4xx comes from a service that does not know the health check, unless it only says that the service is busy. */
export function contactOf(result: {
  status: number | null;
  error: string | null;
  isTimeout?: true;
}): Contact {
  const { status, error, isTimeout } = result;
  if (error === null) return 'passed';
  if (status === null) return error.includes(REFUSED) ? 'vacated' : isTimeout ? 'failed' : 'unreachable';
  return status >= 400 && status < 500 && status !== 408 && status !== 429 ? 'vacated' : 'failed';
}

/**
 * A held backend leaves at any failure. While lookups fail, nothing could bring it back, so it leaves only if `vacated`.
 * A listed one that is unreachable may have been replaced: it triggers a lookup, and `held` applies the same rule.
 */
export function afterContact(state: LookupState, id: string, contact: Contact, nowMs: number): LookupState {
  const { findings, failedAt, vacatedAt } = state;
  if (contact === 'passed') {
    const { [id]: _, ...others } = failedAt ?? {};
    const { [id]: __, ...stillVacated } = vacatedAt ?? {};
    return { ...state, failedAt: others, vacatedAt: stillVacated };
  }
  const backend = findings?.members?.find((known) => known.id === id);
  if (!findings?.members || !backend) return state;
  const { hold } = backend;
  if (hold ? hold.reason === 'lookup-failed' && contact !== 'vacated' : contact === 'failed') return state;
  const members = hold ? findings.members.filter((other) => other !== backend) : findings.members;
  return withFindings(
    {
      ...state,
      nextAt: hold ? state.nextAt : soonestAt(state),
      failedAt: { ...failedAt, [id]: nowMs },
      vacatedAt: contact === 'vacated' ? { ...vacatedAt, [id]: nowMs } : vacatedAt,
    },
    { ...findings, members },
    nowMs,
  );
}

/** The backend with its hold, or nothing if it leaves. */
function held(
  state: LookupState,
  backend: DiscoveredBackend,
  reason: Hold['reason'],
  nowMs: number,
): DiscoveredBackend[] {
  const before = backend.hold;
  // Only a lookup that lists the backend undoes an omission, and the time to renew runs on while lookups succeed.
  const goesOn =
    before?.reason === 'omitted' ||
    (before?.reason === 'renewing' && reason === 'omitted') ||
    (before?.reason === 'lookup-failed' && reason === 'lookup-failed');
  const hold = goesOn
    ? before
    : { reason, until: nowMs + (reason === 'lookup-failed' ? FAILED_LOOKUP_HOLD_MS : HOLD_MS) };
  const failedAt = hold.reason === 'lookup-failed' ? state.vacatedAt : state.failedAt;
  const hasFailedSinceListed = (failedAt?.[backend.id] ?? 0) > (state.lastSuccessAt ?? 0);
  return hold.until <= nowMs || hasFailedSinceListed ? [] : [{ ...backend, hold }];
}

const hasFailedLately = ({ failedAt }: LookupState, id: string, nowMs: number): boolean =>
  nowMs - (failedAt?.[id] ?? Number.NEGATIVE_INFINITY) < HOLD_MS;

const soonestAt = ({ nextAt, startedAt = 0 }: LookupState): number =>
  Math.min(nextAt, startedAt + SPACING_MS);

/** Also brings the next lookup forward: to the end of a hold, or at once if all backends have failed. */
function withFindings(state: LookupState, findings: Findings, nowMs: number): LookupState {
  const members = findings.members ?? [];
  const recent = (times = {}) => Object.entries<number>(times).filter(([, at]) => nowMs - at < HOLD_MS);
  const failures = recent(state.failedAt);
  const isDown = failures.length > 0 && members.every(({ id }) => hasFailedLately(state, id, nowMs));
  const holdEnds = members.flatMap(({ hold }) => hold?.until ?? []);
  return {
    ...state,
    findings: keptIfSame(state.findings, findings),
    nextAt: Math.min(isDown ? soonestAt(state) : state.nextAt, ...holdEnds),
    failedAt: Object.fromEntries(failures),
    vacatedAt: Object.fromEntries(recent(state.vacatedAt)),
  };
}

/** Of two discovered backends with one id the preferred one stays, in whatever order they came. */
function sortedOnce(backends: readonly DiscoveredBackend[]): DiscoveredBackend[] {
  const compare = (a: string, b: string) => Number(a > b) - Number(a < b);
  return backends
    .toSorted(
      (a, b) =>
        compare(a.id, b.id) || a.priority - b.priority || b.weight - a.weight || compare(b.url, a.url),
    )
    .filter(({ id }, index, sorted) => id !== sorted[index - 1]?.id);
}

function keptIfSame(known: Findings | null, next: Findings): Findings {
  if (known?.error !== next.error || known.skipped.join('\n') !== next.skipped.join('\n')) return next;
  const [a, b] = [known.members, next.members];
  return a === b || (a !== null && b !== null && areSameBackends(a, b)) ? known : next;
}

// What a health monitor remembers about its pool's service discovery, and how the result of a lookup changes it.
import { areSameMembers, type Member } from './members.ts';

export const MEMBERS_MAX = 1_000;
/** An empty result is believed only after this time: Consul answers NXDOMAIN while all its checks fail. */
export const EMPTY_FOR_MS = 30_000;
export const LOOKUP_TIMEOUT_MS = 2_000;
const SKIPPED_MAX = 100;
const ERROR_LENGTH_MAX = 500;

export interface Found {
  readonly members: readonly Member[];
  /** A sentence for each key or record that cannot be used. */
  readonly skipped: readonly string[];
}

/** What the Directory is told. */
export interface Findings {
  /** Null = nothing is believed yet, so the last list stays. */
  readonly members: readonly Member[] | null;
  readonly skipped: readonly string[];
  /** Why the last lookup failed; null if it succeeded. */
  readonly error: string | null;
}

/** Times are epoch ms. */
export interface LookupState {
  /** Stays the same object until it changes. Null before the first lookup. */
  readonly findings: Findings | null;
  readonly nextAt: number;
  readonly lastSuccessAt: number | null;
  /** Since when every lookup has found nothing. */
  readonly emptySince: number | null;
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

export function afterFailure(state: LookupState, reason: string): LookupState {
  const { members = null, skipped = [] } = state.findings ?? {};
  const findings = { members, skipped, error: reason.slice(0, ERROR_LENGTH_MAX) };
  return { ...state, findings: keptIfSame(state.findings, findings), emptySince: null };
}

export function afterSuccess(state: LookupState, found: Found, nowMs: number): LookupState {
  const known = state.findings?.members ?? null;
  const all = sortedOnce(found.members);
  const emptySince = state.emptySince ?? nowMs;
  const isDoubted = all.length === 0 && known?.length !== 0 && nowMs - emptySince < EMPTY_FOR_MS;
  const overflow = all.length > MEMBERS_MAX ? [`all backends after the first ${MEMBERS_MAX}`] : [];
  const findings = {
    members: isDoubted ? known : all.slice(0, MEMBERS_MAX),
    skipped: [...overflow, ...[...new Set(found.skipped)].sort()].slice(0, SKIPPED_MAX),
    error: null,
  };
  return {
    findings: keptIfSame(state.findings, findings),
    nextAt: isDoubted ? Math.min(state.nextAt, emptySince + EMPTY_FOR_MS) : state.nextAt,
    lastSuccessAt: nowMs,
    emptySince: all.length === 0 ? emptySince : null,
  };
}

/** Of two members with one id the preferred one stays, in whatever order they came. */
function sortedOnce(members: readonly Member[]): Member[] {
  const compare = (a: string, b: string) => Number(a > b) - Number(a < b);
  return members
    .toSorted(
      (a, b) =>
        compare(a.id, b.id) || a.priority - b.priority || b.weight - a.weight || compare(b.url, a.url),
    )
    .filter(({ id }, index, sorted) => id !== sorted[index - 1]?.id);
}

function keptIfSame(known: Findings | null, next: Findings): Findings {
  if (known?.error !== next.error || known.skipped.join('\n') !== next.skipped.join('\n')) return next;
  const [a, b] = [known.members, next.members];
  return a === b || (a !== null && b !== null && areSameMembers(a, b)) ? known : next;
}

// The evidence against fetching a URL without cookies. Two equal responses do not show that cookies are irrelevant, but
// two different ones show that they may matter, so this overrules any agreement (agreement.ts). Isolates and the primary
// exchange it with their verdicts, and may merge the same evidence many times. All times are epoch ms.

/** A response that a client with cookies has got. */
export interface ComparedResponse {
  readonly digest: string;
  /** Hashes of its status and key parts, of the names in its Vary, and of the request's values for those. */
  readonly key: number;
  readonly vary: number;
  readonly variant: number;
  /** Hashes of its Content-Encoding, and of the request's Accept-Encoding. */
  readonly coding: number;
  readonly accepted: number;
  readonly requestedAt: number;
  /** A fetch without cookies has confirmed the page, so a later response that differs counts as its next version. */
  readonly isConfirmed?: boolean | undefined;
}

export interface Comparison {
  /** The newest first. */
  readonly responses?: readonly ComparedResponse[] | undefined;
  /** When fetches without cookies have met an error; the newest first. */
  readonly failures?: readonly number[] | undefined;
  /** The responses before a fill are of an earlier version of the page. */
  readonly filledAt?: number | undefined;
  /** When a client last requested a response that was not for everybody. */
  readonly refutedAt?: number | undefined;
  /** Nothing before a purge counts. */
  readonly purgedAt?: number | undefined;
}

/** For this long, a response is compared with later ones. */
export const COMPARED_MS = 3_600_000;
/** A refutation ends, because the page may only have changed between two clients. */
export const REFUTED_MS = 86_400_000;
const RESPONSES_MAX = 6;
const FAILURES_MAX = 8;
const BACKOFF_MS = 15_000;

/** Returns undefined if nothing is left to remember. */
export function mergeComparisons(
  one: Comparison | undefined,
  other: Comparison | undefined,
  nowMs: number,
): Comparison | undefined {
  const both = [one, other].filter((comparison) => comparison !== undefined);
  if (both.length === 0) return undefined;
  const filledAt = latest([one?.filledAt, other?.filledAt]);
  const purgedAt = latest([one?.purgedAt, other?.purgedAt]);
  const counts = (at: number) => isAfter(at, latest([filledAt, purgedAt, nowMs - COMPARED_MS]));
  const all = both
    .flatMap(({ responses = [] }) => responses)
    .filter(({ requestedAt }) => counts(requestedAt))
    .sort((a, b) => b.requestedAt - a.requestedAt);
  // The earlier of the two dates the refutation, so that a purge between them clears it even if it is learned of later.
  const contradicted = all.find((earlier, i) => all.slice(0, i).some((later) => contradicts(later, earlier)));
  const refutedAt = latest([one?.refutedAt, other?.refutedAt, contradicted?.requestedAt]);
  const responses = all
    .filter((response, i) => all.findIndex((newer) => isSameForm(newer, response)) === i)
    .slice(0, RESPONSES_MAX);
  const failures = [...new Set(both.flatMap(({ failures = [] }) => failures))]
    .filter(counts)
    .sort((a, b) => b - a)
    .slice(0, FAILURES_MAX);
  // An isolate that has missed the fill or the purge must still learn of it.
  const isOfUse =
    responses.length + failures.length > 0 ||
    isAfter(latest([filledAt, purgedAt]), nowMs - COMPARED_MS) ||
    isAfter(refutedAt, nowMs - REFUTED_MS);
  return isOfUse ? { responses, failures, filledAt, refutedAt, purgedAt } : undefined;
}

export function isRefuted(comparison: Comparison | undefined, nowMs: number): boolean {
  return isAfter(comparison?.refutedAt, latest([comparison?.purgedAt, nowMs - REFUTED_MS]));
}

/** An error refutes nothing. But some applications fail whenever a cookie is missing, so further tries back off. */
export function allowsFetchWithoutCookies(comparison: Comparison | undefined, nowMs: number): boolean {
  const [lastAt, ...earlier] = comparison?.failures ?? [];
  const isBackingOff = earlier.length > 0 && isAfter(lastAt, nowMs - BACKOFF_MS * 2 ** earlier.length);
  return !isBackingOff && !isRefuted(comparison, nowMs);
}

/**
 * One page has other bytes in each coding. But for clients that accept the same, another coding is a difference too,
 * since origins compress only bodies above some length.
 */
function contradicts(later: ComparedResponse, earlier: ComparedResponse): boolean {
  const isComparable =
    later.key === earlier.key &&
    (later.variant === earlier.variant || later.vary !== earlier.vary) &&
    (later.coding === earlier.coding || later.accepted === earlier.accepted);
  return isComparable && later.digest !== earlier.digest && !earlier.isConfirmed;
}

const isSameForm = (a: ComparedResponse, b: ComparedResponse): boolean =>
  a.key === b.key && a.variant === b.variant && a.coding === b.coding && a.accepted === b.accepted;

const isAfter = (at = -Infinity, since = -Infinity): boolean => at > since;

const latest = (times: readonly (number | undefined)[]): number | undefined =>
  times.reduce((a, b) => (isAfter(b, a) ? b : a));

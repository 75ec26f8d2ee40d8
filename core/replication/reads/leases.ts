// Leases (cache locks) coalesce requests across edges, so that each miss causes one fetch. They live in the primary's
// memory and only save the origin work. Whether a fill is accepted never depends on them (apply-fill). Source: Nishtala
// et al. 2013, §3.2.1.

import { hashKey } from '../../ring/key-hash.ts';
import { fetchIdOf } from '../../sharding/leases/lease.ts';
import { OriginProgress } from '../../sharding/leases/origin-progress.ts';
import { timingOf, type WaitTerms } from '../../sharding/leases/overtaking.ts';
import { setBounded } from '../../support/collections/set-bounded.ts';
import { isOutdatedByPurge } from '../apply/apply-fill.ts';
import { marksOfCopy, marksOfPurge } from '../state/change-marks.ts';
import type { Lease, LeaseTerms } from '../state/client-requests.ts';
import type { CommandOf, FillToken, PurgeSelector } from '../state/commands.ts';
import { groupTime, toLocalTime } from '../state/group-time.ts';
import { TOMBSTONE_TTL_MS } from '../state/limits.ts';
import type { FailedFetch, HeldLease, KeyLeases, PrimaryState } from '../state/primary-state.ts';
import type { ReplicaState } from '../state/replica-state.ts';
import type { Step } from '../state/step.ts';
import { recordUse } from '../state/url-uses.ts';
import { isNewer, sameViewstamp, type Viewstamp } from '../state/viewstamp.ts';

/** Leases that are granted this soon after a failed fetch report it. */
export const FAILURE_MEMORY_MS = 5_000;
/** Beyond this many leases of one key, the oldest is forgotten. */
const FLIGHTS_MAX = 64;
const LAST_FILLS_MAX = 4_096;
const POOLS_MAX = 256;
/** How long new leases of a key share the log position of a running one. Their fills have that much less time. */
const SHARED_POSITION_MS = 10_000;

/**
 * Gives one lease for each key and flight, and another if a fetch may be overtaken. If a reply is lost or late, the same
 * requester retries and gets the same lease again, since no other request has it. Amortized O(leases of the key),
 * and O(leases) behind a fetch that seems stuck.
 */
export function grantLease(
  step: Step,
  primary: PrimaryState,
  key: string,
  requester: string | null = null,
  terms: LeaseTerms = {},
): Lease {
  const { state, nowMs } = step;
  const { leases, newestPurge } = primary;
  const { leaseMs, leasesMax } = state.limits;
  const { flight = '', kind = 0, skips } = terms;
  const confirmed = confirmLease(step, primary, key, terms);
  if (confirmed !== null) return confirmed;
  const ofKey = leases.get(key);
  const held = ofKey?.held.filter((lease) => isUnexpired(lease, nowMs, leaseMs)) ?? [];
  const skipped =
    skips === 'all' ? held.length : 1 + held.findIndex(({ token }) => fetchIdOf(token) === skips);
  const rivals = held.slice(skipped).filter((lease) => lease.flight === flight);
  const own = held.find(
    (lease) => requester !== null && lease.requester === requester && lease.flight === flight,
  );
  if (own !== undefined) return describe(step, primary, key, terms, 'granted', own, rivals);
  for (const rival of rivals) rival.isAwaited = true;
  const taken = rivals[0] && describe(step, primary, key, terms, 'taken', rivals[0], rivals);
  const hasTwin = taken !== undefined && (taken.timing?.overtakeInMs ?? Infinity) > 0;
  if (hasTwin) {
    const stuck = stuckAmong(rivals, primary, waitTermsOf(primary, key, terms), nowMs);
    if (stuck === undefined) return taken;
    if (!terms.mayDuplicate) return { ...taken, isStuck: true };
    stuck.origin?.budget.tryAcquire(nowMs);
    stuck.hasTwin = true;
  }
  const newest = issueToken(step, primary, key);
  const isBeside = ofKey !== undefined && held.length > 0 && !isNewer(newestPurge, ofKey.latest);
  const token = isBeside ? tokenBeside(ofKey.latest, newest) : newest;
  const failed = primary.failedFetches.get(key);
  const failedPool = failed !== undefined && isRecent(failed, nowMs) ? failed.pool : undefined;
  // Deleted first, so that the map stays in the order of granting: the oldest lease goes when there are too many.
  leases.delete(key);
  dropOldest(leases, nowMs, leaseMs, leasesMax - 1);
  const granted = {
    flight,
    kind,
    token,
    beganAt: nowMs,
    until: nowMs + leaseMs,
    respondedAt: null,
    origin: originOf(primary, terms),
    hasTwin,
    isAwaited: rivals.length > 0,
    requester,
    failedPool,
  };
  leases.set(key, { latest: token, held: [...held, granted].slice(-FLIGHTS_MAX) });
  return describe(step, primary, key, terms, 'granted', granted, [...rivals, granted]);
}

/** Returns the lease whose fetch may be duplicated, if there is one. */
function stuckAmong(
  rivals: readonly HeldLease[],
  primary: PrimaryState,
  waitTerms: WaitTerms | null,
  nowMs: number,
): HeldLease | undefined {
  const lease = rivals.at(-1);
  if (waitTerms === null || !lease?.origin?.budget.allows(nowMs) || lease.hasTwin) return undefined;
  return lease.origin.isStuck(lease, leasesAt(primary, lease.origin, nowMs), waitTerms, nowMs)
    ? lease
    : undefined;
}

function* leasesAt({ leases }: PrimaryState, origin: OriginProgress, nowMs: number): Generator<HeldLease> {
  for (const { held } of leases.values())
    for (const lease of held) if (lease.origin === origin && lease.until > nowMs) yield lease;
}

function originOf({ origins }: PrimaryState, { pool, patienceMs }: LeaseTerms): OriginProgress | undefined {
  if (pool === undefined || patienceMs === undefined) return undefined;
  const origin = origins.get(pool) ?? new OriginProgress(patienceMs);
  setBounded(origins, pool, origin, POOLS_MAX);
  return origin;
}

function waitTermsOf(
  { lastFills }: PrimaryState,
  key: string,
  { patienceMs, expectedMs = lastFills.get(hashKey(key))?.tookMs, kind, isReload }: LeaseTerms,
): WaitTerms | null {
  return patienceMs === undefined ? null : { lockAgeMs: patienceMs, expectedMs, kind, isReload };
}

/** Records that the origin has responded to the fetch of this token. */
export function recordResponse(primary: PrimaryState, key: string, token: FillToken, nowMs: number): void {
  const lease = primary.leases.get(key)?.held.find((held) => isOf(held, token));
  if (lease === undefined || lease.respondedAt !== null) return;
  lease.respondedAt = nowMs;
  lease.origin?.recordResponse(lease.beganAt, nowMs);
}

/** Returns the lease that `confirms` names, unless it has ended or a purge concerns its response. */
export function confirmLease(
  step: Step,
  primary: PrimaryState,
  key: string,
  terms: LeaseTerms,
): Lease | null {
  if (terms.confirms === undefined) return null;
  const { fetchId, tags } = terms.confirms;
  const held = primary.leases.get(key)?.held ?? [];
  const lease = held.find(({ token }) => fetchIdOf(token) === fetchId);
  if (lease === undefined || !isUnexpired(lease, step.nowMs, step.state.limits.leaseMs)) return null;
  const rivals = held.filter(({ flight }) => flight === lease.flight);
  const taken = describe(step, primary, key, terms, 'taken', lease, rivals);
  if (!taken.mayBePurged || tags === undefined) return taken;
  if (!isOutdatedByPurge(step, { key, tags, token: lease.token })) return { ...taken, mayBePurged: false };
  endLeases(primary, key, (other) => other === lease);
  return null;
}

function describe(
  { nowMs }: Step,
  primary: PrimaryState,
  key: string,
  terms: LeaseTerms,
  type: Lease['type'],
  { token, failedPool }: HeldLease,
  rivals: readonly HeldLease[],
): Lease {
  const { newestPurge } = primary;
  const waitTerms = waitTermsOf(primary, key, terms);
  return {
    type,
    token,
    ...(failedPool !== undefined && { failedPool }),
    ...(type === 'granted' && rivals[0]?.token !== token && { overtakes: rivals[0]?.token }),
    ...(isNewer(newestPurge, token) && { mayBePurged: true }),
    ...(waitTerms && { timing: timingOf(rivals, waitTerms, nowMs) }),
  };
}

/**
 * Call it before a fill is logged. Returns false if a fetch that began later has stored the variant, which the tokens of
 * parallel fetches do not show, or has overtaken this one and found nothing to store, as for a deleted page.
 */
export function admitFill({ state, nowMs }: Step, primary: PrimaryState, fill: CommandOf<'fill'>): boolean {
  const { key, token, tags } = fill;
  const { lastFills } = primary;
  const lease = primary.leases.get(key)?.held.find((held) => isOf(held, token));
  const beganAt = lease?.beganAt ?? toLocalTime(state, token.t);
  const [ofKey, ofVariant] = [hashKey(key), hashKey(`${fill.variant} ${key}`)];
  const isOvertaken = lease?.flight === null;
  const hasLaterFill = (lastFills.get(ofKey)?.beganAt ?? beganAt) > beganAt;
  if (isOvertaken && !hasLaterFill) return false;
  const rival = lastFills.get(ofVariant);
  // A time in the future is that of a clock that has been set back.
  if (!fill.purges && rival?.op === token.op && beganAt < rival.beganAt && rival.beganAt <= nowMs)
    return false;
  const tookMs = lease === undefined ? 0 : (lease.respondedAt ?? nowMs) - beganAt;
  const last = { op: token.op, beganAt, tookMs, marks: tags.length > 0 ? marksOfCopy(fill) : undefined };
  for (const hash of [ofKey, ofVariant]) setBounded(lastFills, hash, last, LAST_FILLS_MAX);
  if (lease?.isAwaited) primary.batching.isUrgent = true;
  recordResponse(primary, key, token, nowMs);
  return true;
}

/**
 * A fill is refused if any variant was stored under a newer position, so parallel fetches share theirs. No purge has
 * revoked it, and an older token is always safe. Each gets an earlier `t`, because leases are found by their tokens.
 */
function tokenBeside(latest: FillToken, newest: FillToken): FillToken {
  return newest.t - latest.t < SHARED_POSITION_MS ? { ...latest, t: latest.t - 1 } : newest;
}

/**
 * A token as new as everything logged so far. Every later change of the key refuses the fetch that begins now. `t` is not
 * below any logged time, so the age of a fill is never negative while clocks behave. O(1).
 */
export function issueToken(step: Step, primary: PrimaryState, key: string): FillToken {
  const { state, nowMs } = step;
  recordUse(step, primary, key, true);
  return {
    groupId: state.identity.groupId,
    view: state.view,
    op: state.log.last.op,
    t: Math.max(state.log.lastT, groupTime(state, nowMs)),
  };
}

/**
 * The holder still fetches, so its lease starts again, but never lasts longer than its fill would be accepted.
 * Returns false if the lease is gone. O(leases of the key).
 */
export function renewLease(
  state: ReplicaState,
  primary: PrimaryState,
  key: string,
  token: FillToken,
  nowMs: number,
  isResponding = false,
): boolean {
  const { leases } = primary;
  const { leaseMs } = state.limits;
  const ofKey = leases.get(key);
  const held = ofKey?.held.find((lease) => isOf(lease, token));
  if (ofKey === undefined || held === undefined) return false;
  if (!isUnexpired(held, nowMs, leaseMs)) return false;
  const endsAt = toLocalTime(state, token.t + TOMBSTONE_TTL_MS);
  leases.delete(key);
  leases.set(key, ofKey);
  held.until = Math.min(nowMs + leaseMs, endsAt);
  if (isResponding) recordResponse(primary, key, token, nowMs);
  return true;
}

/** When the lease of this token ends unless it is renewed. Null if it is gone, or this replica is not the primary. */
export function leaseEndsAt(
  { primary, limits }: Pick<ReplicaState, 'primary' | 'limits'>,
  key: string,
  token: FillToken,
  nowMs: number,
): number | null {
  const held = primary?.leases.get(key)?.held.find((lease) => isOf(lease, token));
  return held !== undefined && held.flight !== null && isUnexpired(held, nowMs, limits.leaseMs)
    ? held.until
    : null;
}

/** Ends the lease of this token. Nobody waits any longer for the fetches that it has overtaken. */
export function releaseLease(primary: PrimaryState, key: string, token: FillToken): boolean {
  const held = primary.leases.get(key)?.held ?? [];
  const index = held.findIndex((lease) => isOf(lease, token));
  for (const older of held.slice(0, Math.max(0, index)))
    if (older.flight === held[index]?.flight) older.flight = null;
  return endLeases(primary, key, (lease) => isOf(lease, token));
}

function endLeases({ leases }: PrimaryState, key: string, ends: (lease: HeldLease) => boolean): boolean {
  const ofKey = leases.get(key);
  if (ofKey === undefined) return false;
  const held = ofKey.held.filter((lease) => !ends(lease));
  if (held.length === 0) leases.delete(key);
  else leases.set(key, { ...ofKey, held });
  return held.length < ofKey.held.length;
}

/** Remembers that `pool` has failed a fetch, so that requests with a stale response need not repeat it. Amortized O(1). */
export function recordFailedFetch(
  { limits }: ReplicaState,
  { failedFetches }: PrimaryState,
  key: string,
  pool: string,
  nowMs: number,
): void {
  failedFetches.delete(key);
  failedFetches.set(key, { pool, at: nowMs });
  for (const [oldest, failed] of failedFetches) {
    if (failedFetches.size <= limits.leasesMax && isRecent(failed, nowMs)) return;
    failedFetches.delete(oldest);
  }
}

function isRecent({ at }: FailedFetch, nowMs: number): boolean {
  return nowMs >= at && nowMs < at + FAILURE_MEMORY_MS;
}

/** A write or purge at `stamp` makes fetches with older tokens useless, so another request may start a new one. */
export function revokeLease(primary: PrimaryState, key: string, stamp: Viewstamp): void {
  endLeases(primary, key, ({ token }) => isNewer(stamp, token));
}

/**
 * For a purge by anything but a URL. The tags of a running fetch are not known yet, so those of the key's last fill stand
 * in for them, and `confirmLease` checks the real ones. O(leases × marks).
 */
export function revokeCoveredLeases(
  primary: PrimaryState,
  selector: PurgeSelector,
  { view, op }: Viewstamp,
): void {
  primary.newestPurge = { view, op };
  const purged = marksOfPurge(selector);
  for (const [key, ofKey] of primary.leases) {
    ofKey.marks ??= primary.lastFills.get(hashKey(key))?.marks ?? marksOfCopy({ key, tags: [] });
    if (ofKey.marks.some((mark) => purged.includes(mark))) revokeLease(primary, key, { view, op });
  }
}

function isOf(held: HeldLease, token: FillToken): boolean {
  return sameViewstamp(held.token, token) && held.token.t === token.t;
}

/** A clock that was set back must not extend a lease, so a lease that ends too far ahead counts as ended. */
function isUnexpired(held: HeldLease, nowMs: number, leaseMs: number): boolean {
  return held.until > nowMs && held.until <= nowMs + leaseMs;
}

function dropOldest(leases: Map<string, KeyLeases>, nowMs: number, leaseMs: number, leasesMax: number): void {
  for (const [key, { held }] of leases) {
    if (leases.size <= leasesMax && held.some((lease) => isUnexpired(lease, nowMs, leaseMs))) return;
    leases.delete(key);
  }
}

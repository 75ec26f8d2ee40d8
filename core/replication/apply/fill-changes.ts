// Decides whether a fill is a change (state/copies.ts), for which edges must drop their copies of its key.
import type { Body, CommandOf } from '../state/commands.ts';
import { copyEndsAt } from '../state/copies.ts';
import type { ReplicaLimits } from '../state/limits.ts';
import type { ApplyPoint } from '../state/log-entry.ts';
import { readRows } from '../state/overlay.ts';
import { visibilityOf } from '../state/row-visibility.ts';
import type { Step } from '../state/step.ts';
import type { Row } from '../state/store.ts';

type Fill = CommandOf<'fill'>;

/** The copies of a purged response ended with the purge, and those of a stale one outlast a refresh for as long as HTTP allows. */
export function affectsCachedCopies({ state, store }: Step, { t }: ApplyPoint, fill: Fill): boolean {
  const { overlay, limits } = state;
  const rows = readRows(overlay, store, fill.key).filter(
    (row) => visibilityOf(overlay, store, row, t).type !== 'purged',
  );
  const isFresh = (row: Row) => copyEndsAt(row, limits) > t;
  const displaces = ({ value }: Row | Fill, row: Row) => limits.displaces(value.meta, row.value.meta);
  const own = rows.find((row) => row.variant === fill.variant);
  if (own === undefined) return rows.some((row) => displaces(fill, row));
  if (!isRefreshOf(own, fill, t, limits)) return true;
  const displaced = rows.filter((row) => row !== own && isFresh(row) && displaces(fill, row));
  if (!isFresh(own) && displaced.length === 0) return false;
  // A variant that was stored after this one has left new copies, which this one has not ended yet.
  const wasDisplaced = (row: Row) => row.writtenAt < own.writtenAt && displaces(own, row);
  return !isRenewalOf(own, fill, t, limits) || !displaced.every(wasDisplaced);
}

/**
 * A purge of a new tag would miss the old copies. A fill that expires sooner withdraws the response, and so may one that
 * has lost its TTL, since the origin then wants to see every request.
 */
function isRefreshOf(row: Row, fill: Fill, t: number, { freshMsOf }: ReplicaLimits): boolean {
  const known = new Set(row.tags);
  const hasTtl = ({ value }: Row | Fill) => (freshMsOf(value.meta) ?? 0) > 0;
  if (fill.tags.some((tag) => !known.has(tag))) return false;
  return t + fill.ttlMs >= (row.expireAt ?? 0) && (hasTtl(fill) || !hasTtl(row));
}

/** True if the fill is the same response, and stays fresh for at least as long as the old copies. */
function isRenewalOf(row: Row, { key, value, ttlMs }: Fill, t: number, limits: ReplicaLimits): boolean {
  return (
    copyEndsAt({ key, value, writtenAt: t, expireAt: t + ttlMs }, limits) >= copyEndsAt(row, limits) &&
    limits.isRenewal(value.meta, row.value.meta) &&
    isSameBody(value.body, row.value.body)
  );
}

function isSameBody(one: Body, other: Body): boolean {
  const partsOf = (body: Body) => (body.type === 'inline' ? body.bytes : body.hashes);
  const [a, b] = [partsOf(one), partsOf(other)];
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return a.length === b.length;
}

// Checks invariant I14: what holders of locks rely on, based on the replies that they received. The fencing tokens of a
// key grow in the order of the grants. A touch or delete with the ETag of a lost lock changes nothing. A lock that was
// not released is not taken before its TTL ends, however full the shard is.
import type { EntryWrite } from '../../../core/replication/state/commands.ts';
import { fenceOf } from '../../../core/replication/state/fence.ts';
import type { ObservedWrite } from '../clients/history.ts';
import { LOCKS } from '../clients/lock-operations.ts';
import { must } from '../engine/violation.ts';

/** The lowest and the highest fence of a key. */
export type Fences = ReadonlyMap<string, readonly [least: number, greatest: number]>;

const TICKS_PER_MS = 1_000;

/** A write of a single key, with its result. */
type WriteOfType<Type extends EntryWrite['type']> = ObservedWrite & {
  readonly command: Extract<EntryWrite, { readonly type: Type }>;
};

interface Grant {
  readonly write: WriteOfType<'put'>;
  readonly etag: string;
  readonly fence: number;
  readonly repliedAt: number;
}

/** The maximum error of a TTL that runs between two ticks. */
type SkewMs = (from: number, to: number) => number;

export function checkLocks(writes: readonly ObservedWrite[], groupId: string, skewMs: SkewMs): Fences {
  const fences = new Map<string, readonly [number, number]>();
  for (const key of LOCKS) {
    const own = writes.filter(({ command }) => 'key' in command && command.key === key);
    const grants = own.filter(isA('put')).flatMap((write) => grantOf(write, groupId));
    grants.sort((a, b) => a.fence - b.fence);
    checkOrder(key, grants);
    const changes = [...own.filter(isA('touch')), ...own.filter(isA('delete'))];
    for (const change of changes) checkChange(change, grants);
    for (const [i, grant] of grants.entries()) {
      checkHeldUntilExpiry(grant, grants[i + 1], own, skewMs);
    }
    const [first, last] = [grants[0], grants.at(-1)];
    if (first !== undefined && last !== undefined) fences.set(key, [first.fence, last.fence]);
  }
  return fences;
}

/** After a shard reset, all fencing tokens are higher than any that the old group issued. */
export function checkShardReset(before: Fences, after: Fences): void {
  for (const [key, [least]] of after) {
    const [, greatest] = before.get(key) ?? [0, 0];
    must(
      least > greatest,
      'I14',
      () => `after a shard reset, a lock of ${key} has the fence ${least}; an earlier one had ${greatest}`,
    );
  }
}

function isA<Type extends EntryWrite['type']>(type: Type) {
  return (write: ObservedWrite): write is WriteOfType<Type> => write.command.type === type;
}

function grantOf(write: WriteOfType<'put'>, groupId: string): Grant[] {
  const { result, repliedAt } = write;
  if (result?.type !== 'stored' || repliedAt === null) return [];
  const { etag } = result;
  return [{ write, etag, fence: fenceOf(etag, groupId) ?? 0, repliedAt }];
}

/**
 * `grants` is sorted by fencing token. A grant that was acknowledged before another was requested must have the lower
 * token.
 */
function checkOrder(key: string, grants: readonly Grant[]): void {
  let invokedLast = Number.NEGATIVE_INFINITY;
  for (const [i, { write, fence, repliedAt }] of grants.entries()) {
    must(fence !== grants[i - 1]?.fence, 'I14', () => `two locks of ${key} have the fence ${fence}`);
    invokedLast = Math.max(invokedLast, write.invokedAt);
    must(
      repliedAt > invokedLast,
      'I14',
      () => `${write.reqId} got ${key} before another client requested it, but has a higher fence (${fence})`,
    );
  }
}

/** A change that took effect names the lock that was held then. */
function checkChange(change: WriteOfType<'touch'> | WriteOfType<'delete'>, grants: readonly Grant[]): void {
  const { command, result, reqId } = change;
  const isDone =
    (result?.type === 'touched' && result.etag !== null) || (result?.type === 'deleted' && result.existed);
  if (!isDone || command.condition?.type !== 'etag') return;
  const [etag] = command.condition.etags;
  const returnedEtag = result.type === 'touched' ? result.etag : etag;
  must(
    returnedEtag === etag,
    'I14',
    () => `${reqId} renewed the lock ${etag}, which then was ${returnedEtag}`,
  );
  const own = grants.findIndex((grant) => grant.etag === etag);
  const next = own < 0 ? undefined : grants[own + 1];
  must(
    next === undefined || next.repliedAt > change.invokedAt,
    'I14',
    () => `${reqId} changed ${command.key} with the ETag ${etag}, but ${next?.write.reqId} had it by then`,
  );
}

/**
 * Until its TTL ends, a lock that was not released stays held: no other client gets it, and its holder can renew and
 * release it.
 */
function checkHeldUntilExpiry(
  grant: Grant,
  next: Grant | undefined,
  own: readonly ObservedWrite[],
  skewMs: SkewMs,
): void {
  const { etag, write } = grant;
  const changes = [...own.filter(isA('touch')), ...own.filter(isA('delete'))].filter(
    ({ command: { condition } }) => condition?.type === 'etag' && condition.etags[0] === etag,
  );
  const isRefused = ({ result }: ObservedWrite): boolean => result?.type === 'condition-failed';
  const done = changes.filter((change) => !isRefused(change));
  const lost = [...changes.filter(isRefused), ...(next === undefined ? [] : [next.write])];
  for (const { reqId, repliedAt } of lost) {
    if (repliedAt === null) continue;
    const before = done.filter(({ invokedAt }) => invokedAt < repliedAt);
    const endsAt = earliestEnd([write, ...before], skewMs(write.invokedAt, repliedAt));
    must(
      repliedAt >= endsAt,
      'I14',
      () =>
        `the lock of ${write.reqId} was lost when ${reqId} was acknowledged, at least ` +
        `${((endsAt - repliedAt) / TICKS_PER_MS).toFixed(0)} ms before its lifetime was over`,
    );
  }
}

/** When the lock may be free, in ticks, if no more than this was done with it. */
function earliestEnd(done: readonly WriteOfType<'put' | 'touch' | 'delete'>[], skewMs: number): number {
  if (done.some(({ command }) => command.type === 'delete')) return Number.NEGATIVE_INFINITY;
  // The write that took effect last decides. A write that was acknowledged before another was sent cannot be the last.
  const last = done.filter(
    ({ repliedAt }) =>
      repliedAt === null || !done.some((later) => later.repliedAt !== null && later.invokedAt > repliedAt),
  );
  return Math.min(
    ...last.map(({ command, invokedAt }) => {
      const ttlMs = command.type === 'delete' ? 0 : Number(command.ttlMs);
      return invokedAt + TICKS_PER_MS * (ttlMs - skewMs);
    }),
  );
}

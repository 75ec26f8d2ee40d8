// Deliberate bugs in purges through the coordinator, and in what an edge knows of purges made through it.
import type { Mutant } from './mutant.ts';

export const PURGE_MUTANTS: readonly Mutant[] = [
  {
    name: 'a purge is skipped although a fetch has begun',
    file: 'core/replication/reads/leases.ts',
    find: 'recordUse(step, primary, key, true);',
    replace: 'recordUse(step, primary, key, false);',
  },
  {
    name: "a purge is skipped in spite of an earlier primary's fetch",
    file: 'core/replication/state/url-uses.ts',
    find: 'Math.max(primary.recoverTo, ',
    replace: 'Math.max(0, ',
  },
  {
    name: 'a purge is skipped although the URL has a row',
    file: 'core/replication/state/url-uses.ts',
    find: 'refusesAll && readRowHeads(overlay, store, key).length === 0',
    replace: 'refusesAll',
  },
  {
    name: 'a deposed primary confirms a needless purge',
    file: 'core/replication/requests.ts',
    find: 'if (key !== null && isPurgeNeedless(step, primary, key)) {',
    replace:
      "if (key !== null && isPurgeNeedless(step, primary, key)) {\n    return reply(step, id, { type: 'result', result: { type: 'purged' }, bookmark: appliedPosition(state), limitMs: 0, isRepeat: true });",
  },
  {
    name: 'copies are taken to end with their row',
    file: 'core/replication/apply/rows.ts',
    find: 'if (primary !== null && !isKvEntryKey(row.key)) recordUse(step, primary, row.key, false);',
    replace: '',
  },
  {
    name: "copies of an earlier primary's rows are forgotten",
    file: 'core/replication/state/url-uses.ts',
    find: 'at = primary.tookOfficeAt',
    replace: 'at = -Infinity',
  },
  {
    name: "copies of a URL's former shard are forgotten",
    file: 'core/cache/purging/announced-purges.ts',
    find: ' && nowMs - this.#ownersSeenAt > use.copyMs',
    replace: '',
  },
  {
    name: 'purge acknowledged after a partial fan-out',
    file: 'core/control-plane/purging/purge-tracker.ts',
    find: 'if (missingIn(this.#targets).length > 0) return false;',
    replace: 'if (missingIn(this.#targets).length >= Math.max(1, this.#targets.length)) return false;',
  },
  {
    name: 'purge planned for one shard only',
    file: 'core/control-plane/purging/plan-purge.ts',
    find: 'const concerned = scopes.filter(({ kind }) => kind === null || mayHold(group, kind));',
    replace: 'const concerned = group.shard === 0 ? scopes : [];',
  },
  {
    name: 'the only copy does not check whether it has the newest purge',
    file: 'core/control-plane/purging/rollback-detector.ts',
    find: 'this.#isDiscarded = position === undefined || isAnother;',
    replace: '',
  },
  {
    name: 'the only copy takes any op for the purge at its position',
    file: 'core/control-plane/purging/rollback-detector.ts',
    find: 'this.#isDiscarded = position === undefined || isAnother;',
    replace: 'this.#isDiscarded = position === undefined;',
  },
  {
    name: 'strict purge acknowledged at its commit',
    file: 'core/control-plane/purging/purge-tracker.ts',
    find: 'return Math.max(0, this.strictMs(purgeId) - (nowMs - knownAt));',
    replace: 'return Math.min(0, this.strictMs(purgeId) - (nowMs - knownAt));',
  },
  {
    name: 'strict purge counted by the clock of another instance',
    file: 'core/control-plane/purging/purge-tracker.ts',
    find: 'const knownAt = this.#knownDoneAt.get(purgeId) ?? nowMs;',
    replace: 'const knownAt = this.#knownDoneAt.get(purgeId) ?? this.#store.find(purgeId)?.doneAt ?? nowMs;',
  },
  {
    name: 'edge forgets the purges that it had made',
    file: 'core/replication/client/purges-seen.ts',
    find: 'lastIn: (groupId) => last.get(groupId) ?? null,',
    replace: "lastIn: (groupId) => last.get(groupId + '?') ?? null,",
  },
  {
    name: 'copies of before a purge are kept after it',
    file: 'core/cache/memory/reply-cache.ts',
    find: 'if (held.requestedAt <= this.#invalidatedAt || !isWorthKeeping(held, nowMs)) return;',
    replace: 'if (!isWorthKeeping(held, nowMs)) return;',
  },
  {
    name: 'call refused as a whole, though part of it was done',
    file: 'core/sharding/group-call.ts',
    find: '  if (failure.isPartlyDone === true) return true;\n',
    replace: '',
  },
];

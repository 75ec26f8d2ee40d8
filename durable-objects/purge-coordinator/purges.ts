// The purge coordinator, which executes the API's purges of cached responses and key-value entries, and those that an
// edge could not complete itself. It stores each request, has every affected shard commit it, and reports "done" only
// when all have. Its alarm continues whatever a deadline or a restart left unfinished. A purge that is sent again
// within a day joins the running one or gets its report, and is not executed twice.

import type { Intent } from '../../core/control-plane/purging/intent.ts';
import {
  type NamedCommand,
  planPurge,
  type ShardPurge,
} from '../../core/control-plane/purging/plan-purge.ts';
import {
  countPages,
  normalizeSelection,
  type PurgeSelection,
  selectionText,
} from '../../core/control-plane/purging/purge-selection.ts';
import {
  mismatch,
  mustBePurged,
  OPEN_MAX,
  type PurgeRound,
  PurgeTracker,
  type ShardCommitted,
} from '../../core/control-plane/purging/purge-tracker.ts';
import {
  isSingleReplicaCache,
  type LoggedPurge,
} from '../../core/control-plane/purging/rollback-detector.ts';
import type { NewEvent } from '../../core/events/event.ts';
import { afterLeg, beginRerouting } from '../../core/sharding/rerouting.ts';
import { isAlarmLost } from '../../core/support/time/lost-alarm.ts';
import { sha256Hex } from '../../runtime/sha256.ts';
import { sleep, within } from '../../runtime/waiting.ts';
import type { ShardGroup, ShardMap } from '../interfaces/directory.ts';
import type { PurgeReply, PurgeRequest, WaitingPurges } from '../interfaces/purge-coordinator.ts';
import { askForStorageCheck, directoryOf, type EnvWith, recordEvents } from '../shared/other-objects.ts';
import type { PrimaryClient } from '../shared/primary-client.ts';
import { countCovered } from './count-covered.ts';
import { SqlIntentStore } from './intent-store.ts';

export type PurgesEnv = EnvWith<'DIRECTORY' | 'SHARD_REPLICA' | 'TELEMETRY'>;

/** How long a caller waits, which is also how long one round of attempts lasts. */
const ROUND_MS = 5_000;
/** Pause between the alarm's rounds. It doubles after each round that leaves something open. */
const RETRY_MS_MIN = 1_000;
const RETRY_MS_MAX = 60_000;
const DIRECTORY_TIMEOUT_MS = 3_000;
const COMMANDS_PER_CALL = 100;
/** Purges with which one alarm continues at the same time. */
const ROUNDS_AT_ONCE = 16;
/** How long a handover waits for the key-value purges that are in progress. */
const DRAIN_MS = 1_000;
const HELD_POLL_MS = 20;

interface CommittedAt extends ShardCommitted {
  readonly purge: LoggedPurge;
}

export class Purges {
  readonly #ctx: DurableObjectState;
  readonly #env: PurgesEnv;
  readonly #intents: SqlIntentStore;
  readonly #tracker: PurgeTracker;
  readonly #shards: PrimaryClient;
  /** Rounds in progress, by purge id. */
  readonly #rounds = new Map<string, Promise<void>>();
  #retryMs = RETRY_MS_MIN;

  constructor(ctx: DurableObjectState, env: PurgesEnv, shards: PrimaryClient) {
    this.#ctx = ctx;
    this.#env = env;
    this.#intents = new SqlIntentStore(ctx.storage);
    this.#tracker = new PurgeTracker(this.#intents);
    this.#shards = shards;
  }

  async purge({ purgeId, by, guarantee, counts = false, ...selected }: PurgeRequest): Promise<PurgeReply> {
    const selection = normalizeSelection(selected);
    const digest = await sha256Hex(selectionText(selection));
    // Set the alarm first: one without work does no harm, but a stored purge without an alarm would wait for the next
    // caller.
    if (!this.#tracker.knows(purgeId) || this.#tracker.hasOpen) await this.#armAlarm();
    // There is no `await` from here to the round, so that of two equal calls the second finds the first one's purge.
    const taken = this.#tracker.admit({ purgeId, by, digest }, selection, Date.now());
    if (taken === 'mismatch') return mismatch(purgeId);
    if (taken === 'full') throw new Error(`${OPEN_MAX} purges are already waiting for shards`);
    if (taken !== 'done') await within(this.#round(purgeId, counts), ROUND_MS);
    const report = this.#tracker.report(purgeId, Date.now());
    if (report === null) throw new Error(`Cannot report on purge "${purgeId}": it was abandoned`);
    if (guarantee !== 'strict' || report.type !== 'done') return report;
    const { waitMs, reply } = this.#tracker.planStrictWait(report, Date.now());
    if (waitMs > 0) await sleep(waitMs);
    return reply;
  }

  async preview(selection: PurgeSelection): Promise<number | null> {
    return countCovered(
      this.#env.SHARD_REPLICA,
      planPurge(await this.#fetchShardMap(), 'preview', normalizeSelection(selection)),
    );
  }

  async waiting(limit: number): Promise<WaitingPurges> {
    return this.#tracker.waiting(limit);
  }

  async holdPairPurges(): Promise<boolean> {
    const tracker = this.#tracker;
    tracker.barrier.hold(Date.now());
    const rounds = tracker
      .kvPurgesInProgress(Date.now())
      .slice(0, ROUNDS_AT_ONCE)
      .map((purgeId) => this.#round(purgeId));
    if (rounds.length > 0) await within(Promise.all(rounds), DRAIN_MS);
    const isClear = tracker.kvPurgesInProgress(Date.now()).length === 0;
    if (!isClear) tracker.barrier.release();
    this.#intents.touch();
    return isClear;
  }

  async releasePairPurges(): Promise<void> {
    this.#tracker.barrier.release();
  }

  /** Continues open purges, deletes the records of old ones, and sets the next alarm if one is needed. */
  async alarm(): Promise<void> {
    try {
      const open = this.#tracker.takeNextOpen(ROUNDS_AT_ONCE, Date.now());
      await Promise.all(open.map((purgeId) => this.#round(purgeId)));
      this.#dropOldPurges(Date.now());
    } catch (error) {
      console.error(`Cannot continue the purges: ${String(error)}`);
    }
    const { hasOpen, nextExpiryAt } = this.#tracker;
    if (this.#tracker.waiting(1).oldest.some(({ createdAt }) => Date.now() - createdAt > ROUND_MS))
      this.#ctx.waitUntil(askForStorageCheck(this.#env));
    this.#retryMs = hasOpen ? Math.min(2 * this.#retryMs, RETRY_MS_MAX) : RETRY_MS_MIN;
    if (hasOpen) await this.#ctx.storage.setAlarm(Date.now() + this.#retryMs);
    else if (nextExpiryAt !== null) await this.#ctx.storage.setAlarm(nextExpiryAt + RETRY_MS_MIN);
  }

  /** The alarm comes after the first round, unless one is set for an earlier time. */
  async #armAlarm(): Promise<void> {
    const { storage } = this.#ctx;
    const atMs = Date.now() + ROUND_MS + RETRY_MS_MIN;
    const setFor = await storage.getAlarm();
    if (setFor === null || setFor > atMs || isAlarmLost(setFor, Date.now())) await storage.setAlarm(atMs);
  }

  /** Runs one round for a purge at a time; further calls join it. Never throws. */
  #round(purgeId: string, counts = false): Promise<void> {
    let round = this.#rounds.get(purgeId);
    if (round === undefined) {
      round = this.#runRound(purgeId, counts)
        .catch((error: unknown) => console.warn(`Cannot complete purge "${purgeId}": ${String(error)}`))
        .finally(() => this.#rounds.delete(purgeId));
      this.#rounds.set(purgeId, round);
    }
    return round;
  }

  async #runRound(purgeId: string, counts: boolean): Promise<void> {
    while (this.#tracker.barrier.isHeldBack(purgeId, Date.now())) await sleep(HELD_POLL_MS);
    for (let route = beginRerouting(Date.now() + ROUND_MS); ;) {
      const map = await this.#fetchShardMap();
      const isMoved = await this.#purgeShards(purgeId, map, route.deadlineAt, counts);
      const next = afterLeg(
        route,
        { maybeDone: false, isMoved },
        map.epoch,
        map.epoch,
        Date.now(),
        Math.random(),
      );
      if (next.type === 'give-up') return;
      ({ route } = next);
      await sleep(next.waitMs);
    }
  }

  async #fetchShardMap(): Promise<ShardMap> {
    const map = await within(directoryOf(this.#env).shardMap(), DIRECTORY_TIMEOUT_MS);
    if (map === null) throw new Error(`the Directory did not respond within ${DIRECTORY_TIMEOUT_MS} ms`);
    return map;
  }

  /** Returns true if a group replied `moved`. */
  async #purgeShards(purgeId: string, map: ShardMap, deadlineAt: number, counts: boolean): Promise<boolean> {
    const round = this.#tracker.round(purgeId, map);
    if (round === null) return false;
    let isMoved = false;
    const singleReplicaCommits = new Map<ShardGroup, CommittedAt>();
    await Promise.all(
      round.open.map(async (purge) => {
        // If an earlier round was incomplete, part of the purge may be done already, so the count would be too low.
        const toCount = counts && round.isFirst;
        const committed = await this.#purgeShard(purgeId, purge, map.epoch, deadlineAt, toCount);
        isMoved ||= committed === 'moved';
        if (committed === null || committed === 'moved') return;
        if (isSingleReplicaCache(purge.group)) singleReplicaCommits.set(purge.group, committed);
        else round.recordCommitted(purge.group.shard, committed);
      }),
    );
    for (const [{ shard }, committed] of await this.#storeInDirectory(singleReplicaCommits))
      round.recordCommitted(shard, committed);
    if (round.end(Date.now())) this.#recordDone(round, Date.now());
    return isMoved;
  }

  /**
   * Stores these purges in the Directory, in one call, so that a shard with a single replica cannot lose them
   * unnoticed. Returns those that are stored.
   */
  async #storeInDirectory(
    singleReplicaCommits: ReadonlyMap<ShardGroup, CommittedAt>,
  ): Promise<[ShardGroup, CommittedAt][]> {
    if (singleReplicaCommits.size === 0) return [];
    const newest = [...singleReplicaCommits].map(([{ groupId }, { purge }]) => [groupId, purge] as const);
    const keeping = directoryOf(this.#env).keepPurges(Object.fromEntries(newest));
    const kept = await within(keeping, DIRECTORY_TIMEOUT_MS).catch((error: unknown) => {
      console.warn(`Cannot store the newest purges: ${String(error)}`);
      return null;
    });
    return [...singleReplicaCommits].filter(([{ groupId }]) => kept?.includes(groupId));
  }

  /**
   * Sends the purge to one shard. Returns the log position of its commit, `moved` if the shard map has changed, or null
   * if it has not committed yet.
   */
  async #purgeShard(
    purgeId: string,
    { group, commands }: ShardPurge<ShardGroup>,
    mapEpoch: number,
    deadlineAt: number,
    counts: boolean,
  ): Promise<CommittedAt | 'moved' | null> {
    let bookmark: LoggedPurge | null = null;
    let limitMs = 0;
    let matched: number | null = 0;
    for (const batch of batchesOf(commands)) {
      const submitted = await this.#shards.submit(group, mapEpoch, batch, deadlineAt, counts);
      if (submitted.type === 'failed') {
        if (submitted.isMoved) return 'moved';
        console.warn(`Purge "${purgeId}" is missing shard ${group.shard}: ${submitted.detail}`);
        return null;
      }
      mustBePurged(group.shard, submitted.results);
      bookmark = { view: submitted.bookmark.view, op: submitted.bookmark.op, t: submitted.t ?? null };
      limitMs = Math.max(limitMs, submitted.limitMs);
      matched = matched === null || submitted.matched == null ? null : matched + submitted.matched;
    }
    if (bookmark === null) return null;
    const { view, op } = bookmark;
    return { bookmark: { view, op }, purge: bookmark, limitMs, matched };
  }

  #recordDone({ intent, selection, shards }: PurgeRound<ShardGroup>, doneAt: number): void {
    const { purgeId, by, createdAt } = intent;
    const { keys, tags, responseTags = [], prefixes, all, namespaces, soft } = selection;
    this.#record({
      at: doneAt,
      type: 'purged',
      subject: purgeId,
      detail: {
        by,
        all,
        urls: countPages(keys),
        tags: tags.length + responseTags.length,
        prefixes: countPages(prefixes),
        namespaces: namespaces.length,
        ...(namespaces.length > 0 && { namespaceNames: namespaces.join(', ') }),
        soft,
        shards,
        tookMs: doneAt - createdAt,
      },
    });
  }

  #dropOldPurges(nowMs: number): void {
    const givenUp: readonly Intent[] = this.#tracker.deleteExpired(nowMs);
    for (const { purgeId, by, createdAt } of givenUp) {
      this.#record({ at: nowMs, type: 'purge-given-up', subject: purgeId, detail: { by, createdAt } });
    }
  }

  #record(event: NewEvent): void {
    this.#ctx.waitUntil(recordEvents(this.#env, [event]));
  }
}

function* batchesOf(commands: readonly NamedCommand[]): Generator<readonly NamedCommand[]> {
  for (let first = 0; first < commands.length; first += COMMANDS_PER_CALL) {
    yield commands.slice(first, first + COMMANDS_PER_CALL);
  }
}

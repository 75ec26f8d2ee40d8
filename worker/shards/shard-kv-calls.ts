// Calls for several keys of key-value data: batches, with one call for each shard, and pages of a namespace, merged from all
// shards that may hold pairs.

import type { Bookmark } from '../../core/replication/client/bookmark.ts';
import { atLeast, needOf, type ReadWish } from '../../core/replication/client/read-level.ts';
import type { PageEntry, PageWish } from '../../core/replication/state/client-requests.ts';
import type { PairWrite } from '../../core/replication/state/commands.ts';
import { protocolOfCommands } from '../../core/replication/state/messages.ts';
import type { Viewstamp } from '../../core/replication/state/viewstamp.ts';
import { kvEntryKey } from '../../core/sharding/entry-key.ts';
import { mayHold, shardOfKey } from '../../core/sharding/key-owners.ts';
import { mergePages } from '../../core/sharding/merge-pages.ts';
import type { ShardGroup, ShardMap } from '../../durable-objects/interfaces/directory.ts';
import type {
  BatchAnswer,
  BatchOp,
  BatchOutcome,
  KvPageAnswer,
  KvReadAnswer,
} from '../../durable-objects/interfaces/shard-replica.ts';
import { groupOfKey } from './group-of-key.ts';
import type { CallOutcome, ShardCaller, ShardFailure } from './shard-call.ts';
import {
  type Chunk,
  orChunksMissing,
  sendStaged,
  stageable,
  type UnstagedCommand,
  writeDeadlineMs,
} from './staging.ts';

interface KvCallParts {
  readonly caller: ShardCaller;
  now(): number;
}

export type KvOp =
  | { readonly type: 'read'; readonly key: string }
  | {
      readonly type: 'write';
      readonly reqId: string;
      /** If the write is repeatable: the id that it has outside of a batch. */
      readonly aloneId?: string | undefined;
      readonly command: Extract<UnstagedCommand, { type: PairWrite['type'] }>;
    };

export interface KvBatch {
  /** One for each operation, in order. */
  readonly outcomes: readonly (BatchOutcome | ShardFailure)[];
  readonly bookmarks: Readonly<Record<string, Viewstamp>>;
}

export interface KvPage {
  readonly type: 'page';
  readonly entries: readonly PageEntry[];
  readonly upTo: string | null;
  readonly bookmarks: Readonly<Record<string, Viewstamp>>;
}

const READ_DEADLINE_MS = 5_000;

export async function kvBatch(
  parts: KvCallParts,
  map: ShardMap,
  ops: readonly KvOp[],
  wish: ReadWish,
): Promise<KvBatch> {
  const places = new Map<ShardGroup, number[]>();
  ops.forEach((op, place) => {
    const group = groupOfKey(map, op.type === 'read' ? op.key : op.command.key);
    places.set(group, [...(places.get(group) ?? []), place]);
  });
  const outcomes: (BatchOutcome | ShardFailure)[] = [];
  const bookmarks: Record<string, Viewstamp> = {};
  await Promise.all(
    [...places].map(async ([group, own]) => {
      const asked = own.flatMap((place) => ops[place] ?? []);
      const answered = await batchOfShard(parts, group, asked, wish);
      if (answered.type === 'answered') bookmarks[answered.answer.groupId] = answered.answer.bookmark;
      own.forEach((place, i) => {
        outcomes[place] = outcomeOf(answered, asked[i], i);
      });
    }),
  );
  return { outcomes, bookmarks };
}

type ShardBatch = CallOutcome<BatchAnswer>;

async function batchOfShard(
  { caller, now }: KvCallParts,
  group: ShardGroup,
  ops: readonly KvOp[],
  wish: ReadWish,
): Promise<ShardBatch> {
  const staged = await Promise.all(ops.map(stagedOp));
  const chunks = staged.flatMap((op) => op.chunks);
  const hasWrites = ops.some(({ type }) => type === 'write');
  const deadlineAt = now() + (hasWrites ? writeDeadlineMs(chunks) : READ_DEADLINE_MS);
  const need = needOf(wish, group.groupId);
  const leftMs = () => deadlineAt - now();
  const asked = { need, ops: staged.map(({ op }) => op) };
  const protocol = protocolOfCommands(asked.ops.flatMap((op) => (op.type === 'write' ? [op.command] : [])));
  return sendStaged<BatchAnswer>({ caller, group, chunks, leftMs }, () =>
    caller.call(
      group,
      leftMs(),
      async (member, to, header) =>
        orChunksMissing<BatchAnswer>(await member.kvBatch({ to, header: { ...header, protocol }, ...asked })),
      // Writes go to the primary, and the reads of the same batch go with them.
      { anyMember: !hasWrites && need.level !== 'linearizable', isTypical: false },
    ),
  );
}

async function stagedOp(op: KvOp): Promise<{ readonly op: BatchOp; readonly chunks: readonly Chunk[] }> {
  if (op.type === 'read') return { op, chunks: [] };
  const { logged, chunks } = await stageable(op.command);
  return { op: { ...op, command: logged as Extract<BatchOp, { type: 'write' }>['command'] }, chunks };
}

function outcomeOf(answered: ShardBatch, op: KvOp | undefined, place: number): BatchOutcome | ShardFailure {
  if (answered.type === 'failed') {
    const maybeDone = answered.maybeDone && op?.type === 'write';
    return { type: maybeDone ? 'outcome-unknown' : 'unavailable', detail: answered.detail };
  }
  const outcome = answered.answer.outcomes[place];
  if (outcome === undefined) throw new Error('A shard answered a batch with fewer results than operations');
  return outcome;
}

/** The shards that may hold pairs of a namespace, or of a group in it (`kvRoom`), which lies in one. */
export function holdersOf(map: ShardMap, room: string): readonly ShardGroup[] {
  const only = room.includes('\0') ? shardOfKey(map, kvEntryKey(room, '')) : null;
  return map.groups.filter((group) => mayHold(group, 'pairs') && (only === null || group.shard === only));
}

/** Where each group's log is, with every write that was confirmed before. It reads a key that no pair has. */
export async function newestPlaces(
  caller: ShardCaller,
  groups: readonly ShardGroup[],
): Promise<{ readonly type: 'places'; readonly bookmarks: Bookmark } | ShardFailure> {
  const read = { key: '', need: { level: 'linearizable' }, withBody: false } as const;
  const reads = await Promise.all(
    groups.map((group) =>
      caller.call(
        group,
        READ_DEADLINE_MS,
        (member, to, header): Promise<KvReadAnswer> => member.kvRead({ to, header, ...read }),
        { anyMember: false, isTypical: false },
      ),
    ),
  );
  const failed = reads.find((outcome) => outcome.type === 'failed');
  if (failed !== undefined) return { type: 'unavailable', detail: failed.detail };
  const answers = reads.flatMap((outcome) => (outcome.type === 'answered' ? [outcome.answer] : []));
  return {
    type: 'places',
    bookmarks: Object.fromEntries(answers.map(({ groupId, bookmark }) => [groupId, bookmark])),
  };
}

export async function kvPage(
  caller: ShardCaller,
  map: ShardMap,
  page: PageWish,
  wish: ReadWish,
): Promise<KvPage | ShardFailure> {
  const pages = await Promise.all(
    holdersOf(map, page.namespace).map((group) => {
      // A watch may begin at the page's bookmark, or at that of an earlier page.
      const need = atLeast(needOf(wish, group.groupId), wish.bookmark[group.groupId] ?? null);
      return caller.call(
        group,
        READ_DEADLINE_MS,
        (member, to, header): Promise<KvPageAnswer> => member.kvPage({ to, header, need, ...page }),
        { anyMember: need.level !== 'linearizable', isTypical: false },
      );
    }),
  );
  const answers = pages.flatMap((outcome) => (outcome.type === 'answered' ? [outcome.answer] : []));
  const failed = pages.find((outcome) => outcome.type === 'failed');
  if (failed !== undefined) return { type: 'unavailable', detail: failed.detail };
  const bookmarks = Object.fromEntries(answers.map(({ groupId, bookmark }) => [groupId, bookmark]));
  return { type: 'page', ...mergePages(answers, page.limit), bookmarks };
}

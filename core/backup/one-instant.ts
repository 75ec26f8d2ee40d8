// An export of several shards that shows one instant. It scans one shard after the other and goes on following those
// that it has scanned. At the end it asks all of them in rounds. If a round finds every feed complete, and the next one
// finds no change and no open transaction, the file is the state of all shards at the moment between the two.
//
// That alone makes the file right. The primaries pause their writes only so that such a round comes. All rounds lie
// within one part, so writers never wait for whoever downloads the file.
import type { FeedCursor } from '../replication/reads/feed.ts';
import { type Answered, type ExportSteps, linesOf, pause, type Unanswered } from './export-calls.ts';
import { lineOf } from './export-lines.ts';
import {
  type Chain,
  type DraftPart,
  digestOf,
  draftOf,
  type ExportedGroup,
  type ExportFailure,
  encode,
  final,
  headerOf,
  NO_PART,
  REPLACED,
  readCursor,
  STALLED_PARTS_MAX,
  STARTS_MAX,
  tooFast,
} from './export-parts.ts';
import type { ShardLines } from './shard-lines.ts';

/** Earlier releases would take such a cursor for one of theirs. */
const CURSOR_KIND = 2;
/** Writers wait no longer for one attempt, as for a failover. */
const PAUSED_MS_MAX = 2_000;
/** After the last round that asked for it. */
const PAUSE_MS = 1_500;
const ROUND_GAP_MS = 10;
const ATTEMPTS_MAX = 10;
const BETWEEN_ATTEMPTS_MS = 2_000;
/** Lines beyond it are dropped, and asked for again with the next part. */
const PART_BYTES = 8 * 1024 * 1024;

/** The cursor of a feed whose scan is complete. Hundreds must fit into a URL. */
type Followed = readonly [
  view: number,
  op: number,
  mentions: number,
  ahead: number,
  value?: FeedCursor['value'],
];

interface Progress {
  /** Digest of the groups' ids. */
  readonly groups: number;
  /** For each group that has begun. */
  readonly feeds: readonly (FeedCursor | Followed)[];
  readonly pairs: readonly number[];
  /** The group that the last line is of. */
  readonly at: number;
  /** How often a feed has started again, and parts since a scan last moved. */
  readonly restarts: number;
  readonly stalled: number;
  readonly attempts: number;
}

export function firstOfOneInstant(
  groups: readonly ExportedGroup[],
  config: object,
  nowMs: number,
): DraftPart {
  const progress: Progress = {
    groups: digestOf(groups),
    feeds: [],
    pairs: [],
    at: 0,
    restarts: 0,
    stalled: 0,
    attempts: 0,
  };
  return draftOf(NO_PART, [headerOf(groups, config, 'linearizable', nowMs)], progress, 0, CURSOR_KIND);
}

export const isOfOneInstant = (cursor: string): boolean => readCursor(cursor, CURSOR_KIND) !== null;

export function* nextOfOneInstant<Group extends ExportedGroup>(
  groups: readonly Group[],
  cursor: string,
): ExportSteps<Group, DraftPart | ExportFailure | Unanswered> {
  const [chain, progress] = readCursor<Progress>(cursor, CURSOR_KIND) as [Chain, Progress];
  if (digestOf(groups) !== progress.groups) return final(REPLACED);
  const part = new Part(groups, progress);
  const round = yield* part.follow();
  if (round.type === 'unanswered') return round;
  if (round.isCurrent && part.hasBegunAll) {
    const end = yield* findInstant(part);
    yield* part.unpause();
    if (end !== null) return draftOf(chain, [...part.lines, encode(end)], null, part.pairs, CURSOR_KIND);
    part.attempts += 1;
    if (part.attempts >= ATTEMPTS_MAX) {
      return final(
        'no consistent snapshot of the shards could be taken: writes or transactions ran for too long',
      );
    }
    yield* pause(BETWEEN_ATTEMPTS_MS);
  }
  return part.whyHopeless() ?? draftOf(chain, part.lines, part.progress(), part.pairs, CURSOR_KIND);
}

/** The end line; null if no instant was found in time. Every feed must be complete at the start. */
function* findInstant<Group extends ExportedGroup>(part: Part<Group>): ExportSteps<Group, string | null> {
  let until = Infinity;
  for (let wasCurrent = true; ; ) {
    const round = yield* part.follow(PAUSE_MS);
    if (round.type === 'unanswered') return null;
    const { isCurrent, hasChanged, hasIntents, fence, nowMs } = round;
    if (wasCurrent && isCurrent && !hasChanged && !hasIntents) {
      return lineOf({ end: true, endedAt: nowMs, fence, oneInstant: true });
    }
    until = Math.min(until, nowMs + PAUSED_MS_MAX);
    if (nowMs >= until || part.isFull) return null;
    if (hasIntents) yield* pause(ROUND_GAP_MS);
    wasCurrent = isCurrent;
  }
}

interface Round {
  readonly type: 'round';
  readonly isCurrent: boolean;
  readonly hasChanged: boolean;
  readonly hasIntents: boolean;
  readonly fence: number;
  readonly nowMs: number;
}

class Part<Group extends ExportedGroup> {
  readonly lines: Uint8Array[] = [];
  attempts: number;
  readonly #groups: readonly Group[];
  readonly #before: Progress;
  readonly #feeds: FeedCursor[];
  readonly #pairs: number[];
  #at: number;
  #restarts: number;
  #bytes = 0;
  #hasScanned = false;
  /** The last group whose feed was not complete. */
  #lagging = 0;

  constructor(groups: readonly Group[], before: Progress) {
    this.#groups = groups;
    this.#before = before;
    this.#feeds = before.feeds.map(unpacked);
    this.#pairs = [...before.pairs];
    this.#at = before.at;
    this.#restarts = before.restarts;
    this.attempts = before.attempts;
  }

  get pairs(): number {
    return this.#pairs.reduce((sum, count) => sum + count, 0);
  }

  get hasBegunAll(): boolean {
    return this.#feeds.length === this.#groups.length;
  }

  get isFull(): boolean {
    return this.#bytes >= PART_BYTES;
  }

  /** Asks every group that has begun, and one more if all their scans are complete. */
  *follow(pauseMs?: number): ExportSteps<Group, Round | Unanswered> {
    const count = this.#feeds.length + Number(this.#feeds.every(({ scanned }) => scanned === null));
    const answered = yield* this.#ask(count, pauseMs);
    if (answered.type === 'unanswered') return answered;
    const { lines, nowMs } = answered;
    const kept = lines.filter((one, index) => this.#add(one, index));
    return {
      type: 'round',
      isCurrent: kept.length === lines.length && lines.every(({ isCurrent }) => isCurrent),
      hasChanged: lines.some(({ bytes }) => bytes.byteLength > 0),
      hasIntents: lines.some(({ hasIntents }) => hasIntents === true),
      fence: Math.max(...lines.map(({ fence }) => fence)),
      nowMs,
    };
  }

  *unpause(): ExportSteps<Group, void> {
    yield* this.#ask(this.#groups.length, 0);
  }

  whyHopeless(): ExportFailure | null {
    const { restarts, stalled } = this.progress();
    const isHopeless = restarts >= STARTS_MAX * this.#groups.length || stalled > STALLED_PARTS_MAX;
    return isHopeless ? tooFast(this.#groups[this.#lagging] as Group) : null;
  }

  progress(): Progress {
    return {
      groups: this.#before.groups,
      feeds: this.#feeds.map(packed),
      pairs: this.#pairs,
      at: this.#at,
      restarts: this.#restarts,
      stalled: this.#hasScanned ? 0 : this.#before.stalled + 1,
      attempts: this.attempts,
    };
  }

  #ask(count: number, pauseMs: number | undefined): ExportSteps<Group, Answered | Unanswered> {
    const wishes = this.#groups.slice(0, count).map((group, index) => {
      return { group, level: 'linearizable', from: this.#feeds[index] ?? null, pauseMs } as const;
    });
    return linesOf(wishes);
  }

  #add({ bytes, cursor, starts, pairs, isCurrent }: ShardLines, index: number): boolean {
    if (!isCurrent) this.#lagging = index;
    if (this.isFull) return false;
    const before = this.#feeds[index];
    if (bytes.byteLength > 0) {
      const shard = this.#groups[index]?.shard ?? 0;
      if (before !== undefined && this.#at !== index) this.lines.push(encode(lineOf({ resume: shard })));
      this.lines.push(bytes);
      this.#bytes += bytes.byteLength;
      this.#at = index;
    }
    this.#hasScanned ||= cursor.scanned !== before?.scanned;
    this.#restarts += before === undefined ? starts - 1 : starts;
    this.#pairs[index] = pairs + (starts > 0 ? 0 : (this.#pairs[index] ?? 0));
    this.#feeds[index] = cursor;
    return true;
  }
}

function packed(cursor: FeedCursor): FeedCursor | Followed {
  const { at, mentions, shows, scanned, value } = cursor;
  if (scanned !== null) return cursor;
  const place = [at.view, at.op, mentions, shows - at.op] as const;
  return value === null ? place : [...place, value];
}

function unpacked(feed: FeedCursor | Followed): FeedCursor {
  if ('scanned' in feed) return feed;
  const [view, op, mentions, ahead, value = null] = feed;
  return { at: { view, op }, mentions, shows: op + ahead, scanned: null, value };
}

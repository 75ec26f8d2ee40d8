// Computes aggregates, including user-defined reducers, over a namespace's key-value entries inside a shard replica, so
// that only the totals are sent to the edge. It scans in short slices ("turns") and yields to the event loop in
// between, so that other requests hardly wait.
import { INTEGER_BYTES_MAX, parseStoredInteger } from '../../../core/replication/apply/apply-increment.ts';
import type { ReadRequirement } from '../../../core/replication/client/read-level.ts';
import type { WalkQuery } from '../../../core/replication/state/client-requests.ts';
import type { Tally, WalkedRow } from '../../../core/replication/state/store.ts';
import type { Viewstamp } from '../../../core/replication/state/viewstamp.ts';
import { nameOf } from '../../../core/sharding/entry-key.ts';
import { emptyTotals, type FoldedEntry, ReducerFailure } from '../../../core/sharding/fold-entries.ts';
import { REDUCERS } from '../../../core/sharding/reducers.ts';
import { sleep } from '../../../runtime/waiting.ts';
import type { KvFolded, KvFoldRequest, ReplicaRefusal } from '../../interfaces/shard-replica.ts';
import { joinBody, type ReadChunk } from '../bodies/join-body.ts';
import { refusalOf } from '../replication/refusal.ts';
import type { RunningReplica } from '../replication/run-effects.ts';
import { readKeys } from './kv-read.ts';

/**
 * Entries per turn, which takes less than a millisecond. A write waits for a turn of each shard on its way, several
 * times.
 */
const TURN_ENTRIES = 128;
/**
 * Entries per turn while most are purged or expired. The primary removes those between the turns, and a scan that did not
 * overtake it would last until all are gone.
 */
const DEAD_TURN_ENTRIES = 2_048;
/** Entries per turn if the store only counts them. */
const TALLY_TURN_ENTRIES = 2_048;
/** Bytes of values per turn, if the user's reducers read them. */
const TURN_BYTES = 128 * 1024;
const TURNS_MAX = 64;
/**
 * A call must end well before its caller gives up, or every try would begin anew. Other work runs between the turns, such
 * as the removal of purged rows, so their number does not limit the time.
 */
const CALL_MS_MAX = 500;

type Add = (rows: readonly WalkedRow[], tally: Tally | undefined) => void;

interface Span {
  readonly type: 'span';
  readonly upTo: string | null;
  readonly isMostlyDead: boolean;
  readonly bookmark: Viewstamp;
}

export async function foldKv(
  replica: RunningReplica,
  readChunk: ReadChunk,
  { need, namespace, prefix, after, fold }: KvFoldRequest,
): Promise<KvFolded | ReplicaRefusal> {
  try {
    const totals = REDUCERS.foldFor(fold);
    const add: Add = (rows, tally) => {
      if (tally?.count) totals.merge({ groups: [{ ...emptyTotals(''), ...tally }], hasMore: false });
      for (const row of rows) totals.add(new WalkedEntry(row, fold.integers, readChunk));
    };
    const needsValues = fold.reducers.length > 0;
    const eagerBytes = needsValues ? TURN_BYTES / TURN_ENTRIES : fold.integers ? INTEGER_BYTES_MAX : 0;
    const bytesMax = needsValues ? TURN_BYTES : null;
    const tallyLimit = eagerBytes === 0 && fold.groupBy === null ? TALLY_TURN_ENTRIES : undefined;
    const options = { namespace, prefix, after, limit: TURN_ENTRIES, eagerBytes, bytesMax, tallyLimit };
    const endAt = Date.now() + CALL_MS_MAX;
    let span = await afterRead(replica, need, options, () => walk(replica, options, add));
    for (let turn = 1; span.type === 'span' && span.upTo !== null && turn < TURNS_MAX; turn++) {
      if (Date.now() >= endAt) break;
      await sleep(0);
      const limit = span.isMostlyDead && !needsValues ? DEAD_TURN_ENTRIES : TURN_ENTRIES;
      span = await walk(replica, { ...options, limit, after: span.upTo }, add);
    }
    if (span.type !== 'span') return span;
    const { upTo, bookmark } = span;
    return { type: 'folded', folded: totals.result(), upTo, bookmark };
  } catch (error) {
    if (!(error instanceof ReducerFailure)) throw error;
    return { type: 'reducer-failed', reducer: error.reducer, message: error.message };
  }
}

/**
 * First reads an unused key, which checks that this replica may serve the request at the required consistency. `next`
 * is called synchronously with that reply.
 */
async function afterRead<T>(
  replica: RunningReplica,
  need: ReadRequirement,
  { namespace, prefix }: WalkQuery,
  next: () => Promise<T | ReplicaRefusal>,
): Promise<T | ReplicaRefusal> {
  const [begun] = await readKeys(
    replica,
    [''],
    need,
    (read) => ({
      result: read.type === 'replied' && read.reply.type === 'rows' ? next() : refusalOf(read),
    }),
    { type: 'prefix', room: namespace, prefix },
  );
  if (begun === undefined) throw new Error('The reply to a read is missing');
  return begun.result;
}

/** Scans one slice. `add` gets the rows synchronously, before any write can change them. */
function walk(replica: RunningReplica, options: WalkQuery, add: Add): Promise<Span | ReplicaRefusal> {
  return new Promise((resolve, reject) => {
    replica.requestThen({ type: 'walk', ...options }, (outcome) => {
      try {
        if (outcome.type !== 'replied' || outcome.reply.type !== 'pairs') {
          resolve(refusalOf(outcome));
          return;
        }
        const { rows, tally, upTo, bookmark } = outcome.reply;
        add(rows, tally);
        resolve({ type: 'span', upTo, isMostlyDead: !tally && rows.length < options.limit / 2, bookmark });
      } catch (error) {
        reject(error);
      }
    });
  });
}

class WalkedEntry implements FoldedEntry {
  readonly key: string;
  readonly bytes: number;
  readonly hasTtl: boolean;
  readonly integer: number | null;
  readonly #row: WalkedRow;
  readonly #readChunk: ReadChunk;

  constructor(row: WalkedRow, readsInteger: boolean, readChunk: ReadChunk) {
    this.key = nameOf(row.key);
    this.bytes = row.bodyBytes;
    this.hasTtl = row.expireAt !== null;
    this.integer =
      readsInteger && this.bytes <= INTEGER_BYTES_MAX ? parseStoredInteger(row.value.body) : null;
    this.#row = row;
    this.#readChunk = readChunk;
  }

  get value(): string {
    return new TextDecoder().decode(joinBody(this.#row.value.body, this.#readChunk));
  }
}

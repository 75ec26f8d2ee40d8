// Gets the missing slices of one download from the origin, with one request for each run of them. A slice is fetched at
// the origin's pace into a buffer that all viewers in the isolate read, and then stored. If there is no memory for that,
// or the store takes nothing, the client's own bytes pass through at its pace.

import { isOnlyIfCached } from '../../../core/cache/serving/reuse.ts';
import { SliceFill } from '../../../core/cache/slices/slice-fill.ts';
import {
  endOfRun,
  gapIn,
  type Slice,
  type SlicedResponse,
  sliceAt,
} from '../../../core/cache/storing/slices.ts';
import { type ByteRange, rangeBytes } from '../../../core/http/caching/ranges.ts';
import { free } from '../../../core/support/bytes/free.ts';
import type { Reservation } from '../../../core/support/limits/memory-budget.ts';
import { holdMemory } from '../../../runtime/hold-memory.ts';
import { within } from '../../../runtime/waiting.ts';
import { keepReporting } from '../cache/coalescing/lease.ts';
import type { RequestContext } from '../request/request-context.ts';
import { fetchRange, invalidateHead, type RangeFailure } from './fetch-range.ts';
import type { OriginRun } from './origin-run.ts';
import { type Lock, tryLock } from './shard-lock.ts';
import { BLOCK_BYTES } from './slice-format.ts';
import type { SliceStore } from './slice-store.ts';

const LINGER_MS = 3_000;
const LINGER_POLL_MS = 100;
const NOT_CACHED: RangeFailure = {
  type: 'failed',
  cause: 'cache-aborted',
  error: { code: 'not-cached', detail: 'partial' },
};

/** What is known about the store: `new`, that nobody else has seen the generation; `missing`, that it lacks the slice. */
type Known = 'new' | 'missing' | 'nothing';

export class SliceFetcher {
  /** Set once the origin is of no further use. */
  failure: RangeFailure | null = null;
  /** Called when one of `fills` gets bytes or stops. */
  onProgress = (): void => {};
  /** The fills of this download that still hold memory, each with the function that gives it up. */
  readonly fills = new Map<SliceFill, () => void>();
  readonly #ctx: RequestContext;
  readonly #head: SlicedResponse;
  readonly #store: SliceStore;
  /** The client's last byte. */
  readonly #last: number;
  #run: OriginRun | null;
  /** One user of `#run` at a time. */
  #turn: Promise<unknown> = Promise.resolve();
  /** The slice in which a response last broke off. */
  #brokenSlice = '';
  #isFinished = false;

  /** `run`: the response that has brought the head. */
  constructor(
    ctx: RequestContext,
    head: SlicedResponse,
    store: SliceStore,
    last: number,
    run: OriginRun | null,
  ) {
    this.#ctx = ctx;
    this.#head = head;
    this.#store = store;
    this.#last = last;
    this.#run = run;
    if (isOnlyIfCached(ctx, ctx.route.cache)) this.failure = NOT_CACHED;
  }

  /** The fill from which the byte at `at` may come, by any request in the isolate. */
  find(slice: Slice, at: number): SliceFill | undefined {
    const own = [...this.fills.keys()].findLast((fill) => fill.slice.name === slice.name);
    return own?.isStopped === false ? own : (this.findRunning(slice, at) ?? own);
  }

  findRunning(slice: Slice, at: number): SliceFill | undefined {
    return this.#file.findFill(slice, at, this.#ctx.edge.now());
  }

  /** Starts a fill that brings the bytes from `at` first, unless one is running. Undefined if there can be none. */
  fill(slice: Slice, at: number, known: Known, waitMs: number): SliceFill | undefined {
    const { edge, executionCtx } = this.#ctx;
    const running = this.findRunning(slice, at);
    if (running !== undefined || !this.#isShared()) return running;
    // A refused reservation would make other holders give up their buffers.
    if (!edge.budget.hasCapacity(rangeBytes(slice)) || !this.#store.mayWrite()) return undefined;
    const memory = edge.budget.reserve(rangeBytes(slice));
    if (memory === null) return undefined;
    const fill = new SliceFill(slice, at, edge.now());
    const lockMs = this.#file.addFill(fill) ? 0 : waitMs;
    const passed = new Promise<void>((resolve) => this.fills.set(fill, resolve));
    const locking = tryLock(this.#ctx, slice.name, this.#store.countSubrequest);
    const receiving = this.#inTurn(() => this.#receive(fill, at, known, locking, lockMs));
    // Other viewers replace a fill whose request was cancelled, but not one that waits for a busy origin.
    const stopBeating = keepReporting(this.#ctx, () => (fill.dueAt = edge.now()));
    const isWhole = receiving.then((received) => received?.isWhole).finally(stopBeating);
    const work = async (): Promise<void> => {
      let isStored = false;
      try {
        isStored = (await isWhole) === true && (await this.#write(fill));
        if (isStored) this.#file.endFills(slice, 'stored');
      } finally {
        fill.isStopped = true;
        this.onProgress();
        (await locking).release();
        // The response has gone past these bytes, so unless they are stored, they are kept for the client.
        if (fill.whole.byteLength > 0) await (isStored ? linger(passed, memory) : passed);
        this.fills.delete(fill);
        free(fill.detach());
      }
    };
    executionCtx.waitUntil(holdMemory(memory, work));
    return fill;
  }

  /** Call when the client is at `slice`. An open response stays one slice ahead, so that other viewers rarely overtake it. */
  advance(slice: Slice): void {
    for (const [fill, release] of this.fills) if (fill.slice.first < slice.first) release();
    void this.#inTurn(async () => {
      const run = this.#run;
      if (run === null || !run.reaches(run.at) || this.#isFinished) return;
      if (run.at === slice.last + 1 && run.at <= this.#last)
        this.fill(sliceAt(this.#head.sliced, run.at), run.at, 'nothing', this.#ctx.edge.urls.lockAgeMs);
      if (run.at >= slice.first) return;
      // Other viewers have supplied the slices. But a signed link may expire, and then a new request would be refused.
      if (this.#head.mayBePersonal || this.#ctx.forwarded.query) return run.skipTo(slice.first);
      run.close();
      this.#run = null;
    });
  }

  /** Yields a range of one slice from the origin. Ends early if that sets `failure`. */
  async *pass(slice: Slice, range: ByteRange): AsyncGenerator<Uint8Array> {
    const ctx = this.#ctx;
    // A fill that reads ahead is queued by the turn before it.
    for (let turn: unknown; turn !== this.#turn; await turn) turn = this.#turn;
    const isWanted = this.#isShared() && this.findRunning(slice, range.first) === undefined;
    let mayWrite = isWanted && rangeBytes(range) === rangeBytes(slice) && this.#store.mayWrite();
    if (isWanted && !mayWrite && !ctx.edge.budget.hasCapacity(rangeBytes(slice)))
      this.#store.recordBypass('no-memory');
    ctx.edge.telemetry.recordSlice('miss');
    for (let first = range.first; first <= range.last && this.failure === null; mayWrite = false) {
      const run = await this.#runFrom(first, () => this.#endOfRun(slice, this.#last));
      if (run === null) return;
      const pieces = run.read({ first, last: range.last });
      const isHeldUp = () => ctx.faultOf('bad-body') !== 'backend';
      try {
        yield* mayWrite && run.isShared ? this.#store.write(slice, pieces, isHeldUp) : pieces;
      } finally {
        if (run !== this.#run) run.close();
      }
      await this.#noteCut(run, slice);
      if (ctx.request.signal.aborted) return;
      first = Math.max(first, run.at);
    }
  }

  /** Slices that have begun to arrive are still stored. */
  async finish(): Promise<void> {
    this.#isFinished = true;
    for (const release of this.fills.values()) release();
    await this.#inTurn(async () => this.#run?.close());
  }

  get #file() {
    return this.#ctx.edge.urls.openFile(this.#ctx.keyedUrl.key, this.#ctx.edge.now());
  }

  #isShared(): boolean {
    return this.failure === null && this.#run?.isShared !== false;
  }

  /** Resolves when `#run` has given what it has of the slice. The rest may still be on its way. */
  async #receive(fill: SliceFill, at: number, known: Known, locking: Promise<Lock>, waitMs: number) {
    const { slice } = fill;
    const lastWanted = sliceAt(this.#head.sliced, this.#last).last;
    const ending = this.#run?.reaches(at) ? null : this.#endOfRun(slice, lastWanted);
    if (known !== 'new') {
      const [lock, isStored] = await Promise.all([locking, known === 'nothing' && this.#store.has(slice)]);
      if (isStored) return null;
      if ((await lock.wait(waitMs)) && (await this.#store.has(slice))) return null;
    }
    const onUnshared = (): void => {
      this.#file.endFills(slice, 'unshared');
      void locking.then((lock) => lock.release());
    };
    const run = await this.#runFrom(at, () => ending ?? this.#endOfRun(slice, lastWanted), onUnshared);
    if (run === null || !run.isShared) return null;
    void locking.then((lock) => lock.keep());
    const own = { first: Math.max(run.at, slice.first), last: Math.min(run.last, slice.last) };
    const gap = gapIn(slice, own);
    this.#ctx.edge.telemetry.recordSlice('miss');
    const receiving = this.#append(fill, run, own);
    const hasGap = gap === null || this.#receiveGap(fill, gap);
    const hasOwn = await receiving;
    if (run !== this.#run) run.close();
    await this.#noteCut(run, slice);
    // The client must not wait for the gap to learn that its own bytes have stopped.
    fill.isStopped = !hasOwn;
    this.onProgress();
    return { isWhole: Promise.resolve(hasGap).then((has) => has && hasOwn) };
  }

  /** No client waits for these bytes, so a failure only leaves the slice unstored. */
  async #receiveGap(fill: SliceFill, { first, last }: ByteRange): Promise<boolean> {
    this.#store.countSubrequest();
    const run = await fetchRange(this.#ctx, this.#head, { first, last });
    if (run.type === 'failed') return false;
    const isUsable = run.isShared && run.at >= fill.slice.first;
    const isComplete = isUsable && (await this.#append(fill, run, { first, last }));
    run.close();
    // Many video servers limit the length of a range. Very short ones would take too many requests.
    const isLimited = run.cut === null && run.at >= first + BLOCK_BYTES;
    return isComplete || (isLimited && this.#receiveGap(fill, { first: run.at, last }));
  }

  async #append(fill: SliceFill, run: OriginRun, range: ByteRange): Promise<boolean> {
    const append = fill.appenderAt(range.first);
    for await (const bytes of run.read(range)) {
      append(bytes);
      fill.dueAt = this.#ctx.edge.now();
      this.onProgress();
    }
    return run.at > range.last;
  }

  async #write({ slice, whole }: SliceFill): Promise<boolean> {
    const writing = this.#store.write(slice, [whole]);
    await writing.next();
    return (await writing.next()).value === true;
  }

  async #endOfRun(slice: Slice, last: number): Promise<number> {
    const { sliced } = this.#head;
    return last <= slice.last
      ? last
      : endOfRun(sliced, slice, last, await this.#store.namesOf(sliced.generation));
  }

  /** Returns a response that reaches `first`, or null after a failure. The caller closes one that is not `#run`. */
  async #runFrom(first: number, lastOf: () => Promise<number>, onUnshared?: () => void) {
    const open = this.#run;
    if (open?.reaches(first)) return open;
    // The store has lost a slice that the open response has passed.
    const isAhead = open !== null && open.at > first && open.reaches(open.at);
    if (!isAhead) open?.close();
    const last = isAhead ? sliceAt(this.#head.sliced, first).last : await lastOf();
    this.#store.countSubrequest();
    const run = await fetchRange(this.#ctx, this.#head, { first, last }, onUnshared);
    if (run.type === 'failed') this.failure = run;
    else if (!isAhead) this.#run = run;
    return run.type === 'run' ? run : null;
  }

  /** A response that is closed early, as after a client's pause, is resumed once in each slice. */
  async #noteCut({ cut }: OriginRun, { name }: Slice): Promise<void> {
    if (cut === null) return;
    if (cut === 'origin-changed') await invalidateHead(this.#ctx, this.#head);
    if (cut !== 'origin-aborted' || this.#brokenSlice === name) this.failure = { type: 'failed', cause: cut };
    this.#brokenSlice = name;
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const turn = this.#turn.then(work);
    this.#turn = turn.catch((cause) => {
      console.error('roundel: cannot fetch a slice', cause);
      this.failure = { type: 'failed', cause: 'cache-aborted' };
    });
    return turn;
  }
}

/** While memory is plentiful, a stored slice stays in it for a moment, which spares a fast client reading it back. */
async function linger(passed: Promise<void>, memory: Reservation): Promise<void> {
  for (let ms = 0; ms < LINGER_MS && memory.pressure === 'none'; ms += LINGER_POLL_MS)
    if ((await within(passed, LINGER_POLL_MS)) !== null) return;
}

// The slice store as one download uses it. No call rejects: a store that fails has nothing and takes nothing. It also
// keeps the download within the platform's limit on subrequests, and reports why slices are bypassed.
import type { StoreCircuit } from '../../../core/cache/slices/slice-state.ts';
import type { Slice } from '../../../core/cache/storing/slices.ts';
import type { ByteRange } from '../../../core/http/caching/ranges.ts';
import { discard } from '../../../runtime/discard.ts';
import { within } from '../../../runtime/waiting.ts';
import type { RequestContext } from '../request/request-context.ts';
import { readSlice, SliceWriter, STORE_TIMEOUT_MS } from './slice-format.ts';
import { type SliceObjects, sliceObjectsOf } from './slice-objects.ts';

/** Why a slice is not read from the store or not written to it. */
export type SliceBypass = 'slices-unavailable' | 'no-memory' | 'too-many-slices';

export class SliceStore {
  readonly #ctx: RequestContext;
  readonly #objects: SliceObjects | null;
  readonly #bypasses = new Set<SliceBypass>();
  #subrequests = 0;
  readonly countSubrequest = (): void => void this.#subrequests++;

  constructor(ctx: RequestContext) {
    this.#ctx = ctx;
    const objects = sliceObjectsOf(ctx.edge.env, ctx.executionCtx);
    const counted =
      <A extends unknown[], R>(call: (...args: A) => R) =>
      (...args: A): R => {
        this.#subrequests++;
        return call(...args);
      };
    this.#objects = objects && {
      get: counted(objects.get),
      put: counted(objects.put),
      list: counted(objects.list),
    };
  }

  /** The first reason so far. */
  get bypass(): SliceBypass | undefined {
    return this.#bypasses.values().next().value;
  }

  /** A download counts once for each reason, since a report may take a subrequest. */
  recordBypass(reason: SliceBypass): void {
    if (this.#bypasses.has(reason)) return;
    this.#bypasses.add(reason);
    const { edge, executionCtx } = this.#ctx;
    const subject = reason === 'too-many-slices' ? 'subrequest-budget' : 'slice-store';
    if (reason === 'no-memory') edge.telemetry.recordNoMemory(executionCtx);
    else edge.telemetry.recordSliceBypass(subject, executionCtx);
  }

  /** Ends early, or at once, if the store cannot supply the range. */
  async *read(slice: Slice, range: ByteRange, pieceBytes: number): AsyncGenerator<Uint8Array> {
    const { reads } = this.#ctx.edge.slices;
    const objects = this.#acquire(reads);
    if (objects === null) return;
    let hasBegun = false;
    try {
      for await (const bytes of readSlice(objects, slice, range, pieceBytes)) {
        if (!hasBegun) this.#record(reads, true);
        hasBegun = true;
        yield bytes;
      }
      this.#record(reads, true);
    } catch {
      // The store may have given up on a viewer who paused.
      if (!hasBegun) this.#record(reads, false);
    }
  }

  async has({ name }: Slice): Promise<boolean> {
    const object = await this.#look((objects) => objects.get(name, { first: 0, last: 0 }));
    discard(object?.body);
    return object !== null;
  }

  async namesOf(generation: string): Promise<ReadonlySet<string>> {
    return new Set(await this.#look((objects) => objects.list(generation)));
  }

  /** Ask before bytes are fetched only to be stored. `write` may follow once for each true. */
  mayWrite(): boolean {
    const { reads, writes } = this.#ctx.edge.slices;
    return !reads.isOpen && this.#acquire(writes) !== null;
  }

  /**
   * Passes `pieces` on while it writes them. Returns whether they were the whole slice, and are stored. `isHeldUp` tells
   * whether a client has slowed the write down, so that its failure says nothing about the store.
   */
  async *write(
    slice: Slice,
    pieces: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
    isHeldUp = () => false,
  ): AsyncGenerator<Uint8Array, boolean> {
    const { writes } = this.#ctx.edge.slices;
    let writer = this.#objects && new SliceWriter(this.#objects, slice);
    const fail = (): void => {
      writer?.abort();
      writer = null;
      if (!isHeldUp()) this.#record(writes, false);
    };
    let at = slice.first;
    try {
      for await (const bytes of pieces) {
        await writer?.write(bytes).catch(fail);
        at += bytes.byteLength;
        if (at > slice.last) await writer?.close().then(() => this.#record(writes, true), fail);
        yield bytes;
      }
      return at > slice.last && writer !== null;
    } finally {
      writer?.abort();
    }
  }

  async #look<T>(call: (objects: SliceObjects) => Promise<T>): Promise<T | null> {
    const { reads } = this.#ctx.edge.slices;
    const objects = this.#acquire(reads);
    if (objects === null) return null;
    const calling = call(objects).then((value) => ({ value }));
    const result = await within(calling, STORE_TIMEOUT_MS).catch(() => null);
    this.#record(reads, result !== null);
    return result?.value ?? null;
  }

  #acquire(circuit: StoreCircuit): SliceObjects | null {
    const { edge } = this.#ctx;
    const hasBudget = this.#subrequests < edge.slices.subrequestsMax;
    if (hasBudget && this.#objects !== null && circuit.tryAcquire(edge.now())) return this.#objects;
    this.recordBypass(hasBudget ? 'slices-unavailable' : 'too-many-slices');
    return null;
  }

  #record(circuit: StoreCircuit, hasSucceeded: boolean): void {
    circuit.record(hasSucceeded, this.#ctx.edge.now());
    if (!hasSucceeded) this.recordBypass('slices-unavailable');
  }
}

// Request coalescing across isolates: how a leader, the request that waits on behalf of the others in its isolate,
// waits for a fetch that another isolate makes. The shard's primary holds its lookup open until the fetch ends (a long
// poll).
//
// When a popular response expires, that would still be a call from every isolate. So the request that calls the shard
// leaves a notice, a short-lived entry in its data center's cache, and the other isolates there wait for the copy that
// it will store. Isolates that had the response in memory elect that request before it calls, for each variant. A notice
// only makes requests wait: the usual rules decide whether the copy may be used.

import {
  type AwaitedVariant,
  awaitsSame,
  readAwaitedVariant,
  variantAwaitedBy,
  type WaitingRequest,
} from '../../../../core/cache/coalescing/awaited-variant.ts';
import { type FlightWaiter, noticePauseMs } from '../../../../core/cache/coalescing/flight-waiter.ts';
import { allowsCopies } from '../../../../core/replication/client/read-level.ts';
import { HOLD_MS } from '../../../../core/replication/reads/held-lookups.ts';
import { type FillToken, fetchIdOf } from '../../../../core/replication/state/commands.ts';
import { discard } from '../../../../runtime/discard.ts';
import { winsElection } from '../../../../runtime/election.ts';
import { sleep, within } from '../../../../runtime/waiting.ts';
import type { HeldLookup, Lookup, LookupOptions } from '../../../shards/cache-client.ts';
import { groupOfKey } from '../../../shards/group-of-key.ts';
import type { RequestContext } from '../../request/request-context.ts';
import type { CacheHit, KeyedLookup } from '../cache-result.ts';
import { contestedVary, lookUpInDatacenter } from '../copies/datacenter-lookup.ts';

/** How often a leader signals to the other requests of its isolate that it is alive. */
const HEARTBEAT_MS = 50;
/** The duration of one held lookup, plus the round trip to the shard. */
const NOTICE_SECONDS = HOLD_MS / 1_000 + 1;
/** The notice stays this much longer than the hold, so that the copy is there first. */
const COPY_WRITE_MS = 50;
/** Enough for one winner to get the lease and a second to wait for it. More would go to the origin one after the other. */
const CLAIMS_MS = 1_000;

export type RemoteWaitResult =
  | { readonly type: 'looked-up'; readonly lookup: Lookup; readonly sentAt: number }
  | { readonly type: 'copied'; readonly hit: CacheHit }
  | { readonly type: 'nothing' };

const NOTHING = { type: 'nothing' } as const;

export class RemoteFetch {
  readonly #ctx: RequestContext;
  readonly #keyed: KeyedLookup;
  readonly #waiter: FlightWaiter;
  readonly #request: () => WaitingRequest;
  #token: FillToken | null = null;
  #variant: AwaitedVariant | null = null;
  /** Whether another isolate has left a notice. */
  #notice: 'unknown' | 'same-variant' | 'none' = 'unknown';
  #polls = 0;
  /** The variant that the isolate's neighbors probably miss too. */
  readonly #contested: AwaitedVariant | null;
  /** The name of its notice. A response without Vary has that of its key. */
  readonly #noticeName: string;
  #hasClaim = false;
  /** After a held lookup has failed, the request polls instead, which fails over to another replica. */
  #mayHold = true;

  constructor(ctx: RequestContext, keyed: KeyedLookup, wait: FlightWaiter, request: () => WaitingRequest) {
    this.#ctx = ctx;
    this.#keyed = keyed;
    this.#waiter = wait;
    this.#request = request;
    const vary = contestedVary(ctx, keyed.key);
    this.#contested = vary ? variantAwaitedBy(request(), vary) : null;
    this.#noticeName = vary?.length ? (this.#contested?.id ?? '') : '';
  }

  /** True if another isolate's fetch is known. Otherwise the shard must be queried first. */
  get isKnown(): boolean {
    return this.#token !== null || this.#notice === 'same-variant';
  }

  /** Records a shard's reply that another request is fetching. Without a `variant`, others must query the shard too. */
  recordReply({ takenBy = null, holdsLookups = false }: Lookup, variant: AwaitedVariant | null): void {
    this.#token = holdsLookups && this.#mayHold ? takenBy : null;
    this.#variant = variant;
    this.#notice = 'unknown';
  }

  /**
   * Reads the notice. Returns the variant that another isolate of the data center waits for, if this request needs the
   * same and could use its copy. With `mayClaim`, null means that this request calls the shard for the others.
   */
  async findVariantAwaitedInDatacenter(mayClaim = false): Promise<AwaitedVariant | null> {
    const { edge, snapshot, startedAt } = this.#ctx;
    this.#notice = 'none';
    if (!this.#sharesCopies() || noticePauseMs(this.#polls) === null) return null;
    const { groupId } = groupOfKey(snapshot.shardMap, this.#keyed.key);
    // Isolates with little traffic are too few to matter, and skip the check.
    if (!edge.refreshAhead.isInUse(groupId, edge.now()) || !edge.copyFreshness.mayShare(groupId, edge.now()))
      return null;
    const heedsClaims = edge.now() - startedAt < CLAIMS_MS;
    const variant = (await this.#readNotice()) ?? (mayClaim && heedsClaims ? await this.#elect() : null);
    // The requests of the isolate that has won wait for each other as usual.
    if (variant === null || variant.claimant === edge.isolateId) return null;
    // After a fetch that left no copy, the shard's reply decides whether to wait for another.
    if (variant.claimant ? !heedsClaims : this.#waiter.hasWaitedForAnother(variant.fetchId ?? null))
      return null;
    if (!awaitsSame(this.#request(), variant)) {
      // Notices of two variants must not replace each other in turns.
      this.#variant = null;
      return null;
    }
    this.#waiter.recordFetch(variant.fetchId ?? null);
    this.#notice = 'same-variant';
    return variant;
  }

  /** Call when the lookup has ended. */
  withdrawClaim(): void {
    if (this.#hasClaim) this.#ctx.executionCtx.waitUntil(this.#clearNotice());
  }

  /** Returns the variant if another isolate has won. */
  async #elect(): Promise<AwaitedVariant | null> {
    const variant = this.#contested;
    if (variant === null) return null;
    const { isolateId, now } = this.#ctx.edge;
    const ballot = {
      claim: (claimant: string) => this.#leaveNotice(JSON.stringify({ ...variant, claimant }), 1),
      // A notice without a claimant is that of a request that waits at the shard already.
      claimant: () => this.#readNotice().then((notice) => (notice ? (notice.claimant ?? '') : undefined)),
    };
    this.#hasClaim = await winsElection(isolateId, ballot, { now, sleep });
    return this.#hasClaim ? null : variant;
  }

  async #readNotice(): Promise<AwaitedVariant | null> {
    const text = await this.#ctx.edge.platformCache.findNotice(this.#keyed.key, 'awaited', this.#noticeName);
    return readAwaitedVariant(text ?? '');
  }

  #leaveNotice(text: string, seconds: number): Promise<void> {
    const { platformCache } = this.#ctx.edge;
    return platformCache.leaveNotice(this.#keyed.key, 'awaited', text, seconds, this.#noticeName);
  }

  async #clearNotice(): Promise<void> {
    await sleep(COPY_WRITE_MS);
    await this.#leaveNotice('', 1);
  }

  /** Waits for a while. Call it only if `isKnown`. */
  async wait(options: () => LookupOptions): Promise<RemoteWaitResult> {
    if (this.#notice === 'unknown') await this.findVariantAwaitedInDatacenter();
    if (this.#notice === 'same-variant') return this.#waitForCopy();
    return this.#token === null ? NOTHING : this.#waitAtShard(options(), this.#token);
  }

  async #waitForCopy(): Promise<RemoteWaitResult> {
    const pauseMs = noticePauseMs(this.#polls++) ?? 0;
    await this.#withHeartbeat(sleep(pauseMs).then(() => true));
    if ((await this.findVariantAwaitedInDatacenter()) !== null) return NOTHING;
    const hit = await lookUpInDatacenter(this.#ctx, this.#keyed);
    if (hit !== null) return { type: 'copied', hit };
    if (this.#contested !== null)
      await this.#withHeartbeat(this.findVariantAwaitedInDatacenter(true).then(() => true));
    return NOTHING;
  }

  async #waitAtShard(options: LookupOptions, token: FillToken): Promise<RemoteWaitResult> {
    const { edge, snapshot, executionCtx } = this.#ctx;
    const sentAt = edge.now();
    const holding = edge.shards.cache.awaitFill(snapshot.shardMap, options, token);
    if (this.#variant !== null && this.#sharesCopies()) {
      executionCtx.waitUntil(this.#publishNotice({ ...this.#variant, fetchId: fetchIdOf(token) }, holding));
    }
    const held = await this.#withHeartbeat(holding);
    if (held?.type === 'fetching') return NOTHING;
    this.#token = null;
    if (held?.type === 'decision') return { type: 'looked-up', lookup: held, sentAt };
    if (held?.type === 'not-held') this.#mayHold = false;
    if (held === null)
      executionCtx.waitUntil(holding.then((late) => late.type === 'decision' && discard(late.body)));
    return NOTHING;
  }

  async #publishNotice(variant: AwaitedVariant, holding: Promise<HeldLookup>): Promise<void> {
    await this.#leaveNotice(JSON.stringify(variant), NOTICE_SECONDS);
    // The next held lookup renews the notice.
    if ((await holding).type !== 'fetching') await this.#clearNotice();
  }

  /** Awaits `work` while sending heartbeats. Returns null if the request should stop waiting before it is done. */
  async #withHeartbeat<T>(work: Promise<T>): Promise<T | null> {
    for (;;) {
      const result = await within(work, HEARTBEAT_MS);
      const nowMs = this.#ctx.edge.now();
      if (result !== null || !this.#waiter.mayWaitRemotely(nowMs)) return result;
      this.#waiter.heartbeat(nowMs);
    }
  }

  #sharesCopies(): boolean {
    return this.#ctx.edge.platformCache.isAvailable && allowsCopies(this.#ctx.route.cache.consistency);
  }
}

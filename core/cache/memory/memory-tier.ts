// The memory tier: an isolate's cache of responses from the shards, so that a popular one is not fetched from its shard
// for every request. Entries live as long as reply-cache.ts allows, and are reused by the same rules as in a shard.

import type { SelectingFields } from '../../http/caching/vary.ts';
import type { Fields } from '../../http/fields.ts';
import { isForwardingHeader } from '../../http/forwarding/forward-fields.ts';
import { varyNamesOf } from '../coalescing/flight-id.ts';
import type { UrlStates } from '../coalescing/url-state.ts';
import type { ReusePolicy } from '../policy.ts';
import { decideReuse } from '../serving/reuse.ts';
import type { StoredResponse } from '../stored-response.ts';
import type { ChunkedBody } from './chunked-body.ts';
import { type CachedReply, type GraceCheck, ReplyCache } from './reply-cache.ts';

export interface MemoryEntry extends CachedReply {
  readonly stored: StoredResponse;
  /** The complete body, or the hashes of its chunks. */
  readonly body: Uint8Array | ChunkedBody;
  /** For a response that was fetched in an outage of its shard: the newest change that was known before the fetch. */
  readonly fetchedAfter?: GroupChange | undefined;
}

export interface GroupChange {
  readonly groupId: string;
  /** The logged time of the change; 0 if none is known. */
  readonly changedT: number;
}

export interface MemoryHit {
  readonly held: MemoryEntry;
  readonly ttlSeconds: number;
}

/** The request to look up. The forwarded headers are expensive to build, so they are built only if needed. */
export interface MemoryLookupRequest {
  readonly method: string;
  /** The headers as the origin gets them; created at the first call. */
  fields(): Fields;
  /**
   * The same headers without the forwarding headers that `isForwardingHeader` names
   * (core/http/forwarding/forward-fields).
   */
  readonly ownFields: Fields;
  readonly keyParts: SelectingFields;
  /** The fallback pool that the request would be sent to now, if any. */
  readonly fallback?: string | null | undefined;
  /** The cache key drops or reorders parameters of the URL. Default false. */
  readonly isAlias?: boolean | undefined;
  readonly isInGrace?: GraceCheck | undefined;
}

/** Memory that an entry needs besides its body and texts. */
const OVERHEAD_BYTES = 512;
const MARK_BYTES = 16;
const HASH_BYTES = 96;
const LAPSE_MS = 1_000;

export class MemoryTier extends ReplyCache<MemoryEntry> {
  readonly #urls: UrlStates;

  /** With a `bytesMax` of 0, nothing is cached. */
  constructor(bytesMax: number, urls: UrlStates) {
    super(bytesMax, { isSame: (one, other) => isSameVariant(one.stored, other.stored), bytesOf });
    this.#urls = urls;
  }

  /** The names in the Vary of a response that has just ceased to serve requests, probably in other isolates too. */
  lapsedVary(key: string, nowMs: number): readonly string[] | undefined {
    const lapse = this.#urls.peek(key)?.lapse;
    return lapse && nowMs - lapse.at < LAPSE_MS ? lapse.vary : undefined;
  }

  protected override onLapse(key: string, { stored, requestedAt }: MemoryEntry, at: number): void {
    if (this.#urls.peek(key)?.lapse?.requestedAt !== requestedAt)
      this.#urls.open(key, at).lapse = { vary: varyNamesOf([stored]), requestedAt, at };
  }

  /** Whether there is a stale copy of the response that `next` has replaced. */
  hasPredecessor(key: string, next: StoredResponse, nowMs: number): boolean {
    return this.all(key).some(
      ({ stored }) =>
        stored.freshUntilAt <= nowMs && stored.receivedAt < next.receivedAt && isSameVariant(stored, next),
    );
  }

  /** Null if the shard must decide. The response may be stale, if HTTP permits that. O(variants × fields). */
  find(key: string, request: MemoryLookupRequest, nowMs: number, policy: ReusePolicy): MemoryHit | null {
    const usable = this.usable(key, nowMs, request.isInGrace);
    if (usable.length === 0) return null;
    const stored = usable.map((held) => held.stored);
    const { method, keyParts, isAlias, fallback } = request;
    const fields = stored.some(variesByForwardingHeader) ? request.fields() : request.ownFields;
    const keyed = { method, fields, keyParts, isAlias, fallback };
    const { decision, index } = decideReuse(keyed, stored, nowMs, policy);
    const held = index === null ? undefined : usable[index];
    if (held === undefined) return null;
    if (decision.type === 'hit') return { held, ttlSeconds: decision.ttlSeconds };
    this.onLapse(key, held, nowMs);
    return null;
  }
}

function variesByForwardingHeader({ vary }: StoredResponse): boolean {
  return vary.some(([name]) => isForwardingHeader(name));
}

function isSameVariant(a: StoredResponse, b: StoredResponse): boolean {
  return sameText(a.vary, b.vary) && sameText(a.keyParts, b.keyParts);
}

function sameText(a: SelectingFields, b: SelectingFields): boolean {
  return a.length === b.length && JSON.stringify(a) === JSON.stringify(b);
}

function bytesOf({ stored, body, renewal }: MemoryEntry): number {
  const fields = stored.fields.reduce((sum, [name, value]) => sum + name.length + value.length, 0);
  const bodyBytes = body instanceof Uint8Array ? body.byteLength : HASH_BYTES * body.hashes.length;
  return OVERHEAD_BYTES + fields + bodyBytes + MARK_BYTES * (renewal?.source.marks?.length ?? 0);
}

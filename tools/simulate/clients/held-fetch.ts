// Request coalescing in the simulator: a fetch as other requests at the same edge see it. They may wait for it from its
// lease on. Once its response head has arrived, they may join it before it is stored (core/cache/coalescing).

import type { LocalFetch, SharedResponse } from '../../../core/cache/coalescing/local-fetch.ts';
import { SharedBody } from '../../../core/cache/coalescing/shared-body.ts';
import type { StoredResponse } from '../../../core/cache/stored-response.ts';
import type { Edge } from './edge.ts';
import { tagsOf } from './keys.ts';

const BODY_BYTES = 100;

export class HeldFetch {
  private readonly edge: Edge;
  private readonly localFetch: LocalFetch;
  private readonly tags: readonly string[];
  private readonly body: SharedBody;

  constructor(edge: Edge, key: string, localFetch: LocalFetch) {
    this.edge = edge;
    this.localFetch = localFetch;
    this.body = new SharedBody(BODY_BYTES, BODY_BYTES, edge.now);
    this.tags = tagsOf(key);
  }

  heartbeat(): void {
    this.localFetch.seenAt = this.edge.now;
    this.body.fetchHeartbeat(this.edge.now);
  }

  /** The origin's response head has arrived, with its version. The body follows. */
  share(text: string): void {
    this.body.fetchHeartbeat(this.edge.now);
    this.localFetch.response = { stored: storedOf(text, this.edge.now), body: this.body, tags: this.tags };
  }

  /** The fetch is over, stored or not. Later requests look up the stored response. */
  end(): void {
    this.localFetch.hasEnded = true;
    this.localFetch.response = null;
  }
}

/** The origin's text in a response that several requests share. */
export function textOf({ stored }: SharedResponse): string {
  return stored.fields[0]?.[1] ?? '';
}

function storedOf(text: string, nowMs: number): StoredResponse {
  return {
    status: 200,
    fields: [['etag', text]],
    vary: [],
    keyParts: [],
    requestedAt: nowMs,
    receivedAt: nowMs,
    dateAt: nowMs,
    bornAt: nowMs,
    freshUntilAt: nowMs,
    neverStale: false,
    servesAuthorized: false,
    staleWhileRevalidateSeconds: null,
    staleIfErrorSeconds: null,
  };
}

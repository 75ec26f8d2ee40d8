// The clients that have closed their connections, for which self-hosted workerd aborts no signal. The list comes from
// the supervisor (local/workerd/closed-clients-service.ts), in the background and only while requests ask for it.
import { canonicalIp, withoutPort } from '../../core/http/ip.ts';
import { Heartbeats } from '../../runtime/heartbeats.ts';
import { type Background, within } from '../../runtime/waiting.ts';

interface Service {
  fetch(url: string): Promise<{ json(): Promise<unknown> }>;
}

interface ClientRequest {
  readonly cf?: unknown;
  readonly signal?: AbortSignal;
}

/** The least time between lookups for requests that wait for a backend, and the age from which they cause them. */
const INTERVAL_MS = 100;
/** A request that is watched is checked at this interval, and causes a lookup if the list is half as old. */
export const WATCH_MS = 1_000;
/** One request's timer checks for all, so a crowd needs few. */
const TIMERS_PER_SECOND = 2;
const TIMEOUT_MS = 5_000;

const NOTHING = (): void => {};

/** As the list names it. Null for a request that did not come over TCP. */
function peerOf({ cf }: ClientRequest): string | null {
  const peer = (cf as { readonly clientIp?: string } | undefined)?.clientIp;
  return peer ? canonicalIp(withoutPort(peer)) + peer.slice(peer.lastIndexOf(':')) : null;
}

export class ClosedClients {
  readonly #service: Service | undefined;
  readonly #now: () => number;
  readonly #checks: Heartbeats;
  #latest = { askedAt: 0, peers: new Set<string>() };
  /** While a lookup is under way, or after one has failed. */
  #busyUntil = 0;

  constructor(service: Service | undefined, now: () => number) {
    this.#service = service;
    this.#now = now;
    this.#checks = new Heartbeats(now, WATCH_MS, TIMERS_PER_SECOND);
  }

  /** True if the client of a request that came at `startedAt` is known to have closed. Never waits. */
  has(request: ClientRequest, startedAt: number, background: Background, nowMs: number): boolean {
    if (this.#service === undefined || nowMs - startedAt < INTERVAL_MS) return false;
    return this.#isListed(peerOf(request), startedAt, background, nowMs, INTERVAL_MS);
  }

  /** Calls `listener` once, a few seconds after the client has closed, unless the returned function is called first. */
  watch(request: ClientRequest, startedAt: number, background: Background, listener: () => void): () => void {
    if (this.#service === undefined) return NOTHING;
    let watched: { readonly peer: string | null; readonly wake: () => void } | null = null;
    let isStopped = false;
    const stop = (): void => {
      isStopped = true;
      stopChecking();
    };
    const check = (other?: Background): void => {
      // Most requests end before their first check, which always runs in the request itself.
      if (watched === null) {
        // A promise, because its continuation runs in this request, which alone may touch its streams.
        const { promise, resolve } = Promise.withResolvers<void>();
        void promise.then(() => isStopped || listener());
        watched = { peer: peerOf(request), wake: resolve };
        request.signal?.addEventListener('abort', stop, { once: true });
      }
      if (!this.#isListed(watched.peer, startedAt, other ?? background, this.#now(), WATCH_MS / 2)) return;
      stopChecking();
      watched.wake();
    };
    const stopChecking = this.#checks.start(background, check, request);
    return stop;
  }

  #isListed(
    peer: string | null,
    startedAt: number,
    background: Background,
    nowMs: number,
    ageMsMax: number,
  ): boolean {
    if (peer === null) return false;
    const { askedAt, peers } = this.#latest;
    if (nowMs >= this.#busyUntil && nowMs - askedAt >= ageMsMax) {
      this.#busyUntil = nowMs + TIMEOUT_MS;
      // After a failure, requests are served as if their clients were there.
      background.waitUntil(within(this.#refresh(nowMs), TIMEOUT_MS).catch(() => {}));
    }
    // An older list may name an earlier connection from the same port.
    return askedAt > startedAt && peers.has(peer);
  }

  async #refresh(askedAt: number): Promise<void> {
    const response = await this.#service?.fetch('http://closed-clients/');
    this.#latest = { askedAt, peers: new Set((await response?.json()) as string[]) };
    this.#busyUntil = 0;
  }
}

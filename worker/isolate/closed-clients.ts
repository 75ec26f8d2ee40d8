// The clients that have closed their connections, for which self-hosted workerd aborts no signal. The list comes from
// the supervisor (local/workerd/closed-clients-service.ts), in the background and only while requests ask for it.
import { canonicalIp, withoutPort } from '../../core/http/ip.ts';
import { type Background, within } from '../../runtime/waiting.ts';

interface Service {
  fetch(url: string): Promise<{ json(): Promise<unknown> }>;
}

/** The least time between lookups, and the age from which a request causes them. */
const INTERVAL_MS = 100;
const TIMEOUT_MS = 5_000;

export class ClosedClients {
  readonly #service: Service | undefined;
  #latest = { askedAt: 0, peers: new Set<string>() };
  #nextAt = 0;

  constructor(service: Service | undefined) {
    this.#service = service;
  }

  /** True if the client of a request that came at `startedAt` is known to have closed. Never waits. */
  has(request: { readonly cf?: unknown }, startedAt: number, background: Background, nowMs: number): boolean {
    if (this.#service === undefined || nowMs - startedAt < INTERVAL_MS) return false;
    const peer = (request.cf as { readonly clientIp?: string } | undefined)?.clientIp;
    if (!peer) return false;
    if (nowMs >= this.#nextAt) {
      this.#nextAt = nowMs + TIMEOUT_MS;
      // After a failure, requests are served as if their clients were there.
      background.waitUntil(within(this.#refresh(nowMs), TIMEOUT_MS).catch(() => {}));
    }
    const { askedAt, peers } = this.#latest;
    // An older list may name an earlier connection from the same port.
    return (
      askedAt > startedAt && peers.has(canonicalIp(withoutPort(peer)) + peer.slice(peer.lastIndexOf(':')))
    );
  }

  async #refresh(askedAt: number): Promise<void> {
    const response = await this.#service?.fetch('http://closed-clients/');
    this.#latest = { askedAt, peers: new Set((await response?.json()) as string[]) };
    this.#nextAt = askedAt + INTERVAL_MS;
  }
}

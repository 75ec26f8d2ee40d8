// The servers of a site. Each has a few workers and a FIFO queue, and finishes a request even if its client has left.
// So the time of a response is known when its request arrives.
import type { ConnectProbeResult } from '../../../../core/http/origins/connect-probe.ts';
import {
  type Fault,
  GUARD_HEADER,
  isWithin,
  type Resource,
  type Site,
  statusAt,
  TRIVIAL_MS,
} from './site.ts';

export interface Reply {
  readonly status: number;
  readonly ttlSeconds: number | undefined;
  readonly headers?: Resource['headers'];
  readonly workMs: number;
  readonly readyMs: number;
  /** The connection breaks at that time instead. */
  readonly isLost: boolean;
}

export class Origin {
  readonly #site: Site;
  readonly #resources: ReadonlyMap<string, Resource>;
  /** When each worker of each server is next free. */
  readonly #freeAt: ReadonlyMap<string, number[]>;
  readonly #requestsDuring = new Map<Fault, number>();

  constructor(site: Site) {
    this.#site = site;
    this.#resources = new Map(site.visits.map(({ target, resource }) => [target, resource]));
    this.#freeAt = new Map(site.servers.map(({ id, workers }) => [id, Array(workers).fill(0)]));
  }

  portOf(server: string, atMs: number): ConnectProbeResult {
    const effect = this.#faultAt(server, atMs)?.effect;
    return effect === 'off' ? 'silent' : typeof effect === 'string' ? 'closed' : 'open';
  }

  passesGuard(headers: Headers): boolean {
    return !this.#site.isGuarded || headers.has(GUARD_HEADER);
  }

  /** Call it in the order of time. Without `cookies`, the client counts as signed in. */
  accept(server: string, target: string, atMs: number, cookies?: string): Reply {
    const usual = this.#resourceAt(server, target);
    const resource = { ...usual, workMs: this.#faultAt(server, atMs)?.workMs ?? usual.workMs };
    const ofStranger = this.#strangersStatus(target, usual, cookies);
    const isShallow = ofStranger !== null || target === '/healthz';
    const faulty = this.#faultyStatus(server, target, isShallow, atMs);
    const error = {
      workMs: TRIVIAL_MS,
      holdMs: (faulty && this.#faultAt(server, atMs)?.holdMs) ?? 0,
      ...(usual.exception?.ttlSeconds && { ttlSeconds: usual.exception.ttlSeconds }),
    };
    const status = faulty ?? ofStranger ?? statusAt(resource, atMs);
    const { workMs, holdMs = 0, ttlSeconds, headers }: Resource = status === 200 ? resource : error;
    const freeAt = this.#freeAt.get(server) as number[];
    const firstFreeAt = Math.min(...freeAt);
    const doneMs = this.#endOf(server, Math.max(atMs, firstFreeAt), workMs);
    freeAt[freeAt.indexOf(firstFreeAt)] = doneMs;
    const readyMs = this.#endOf(server, doneMs + holdMs, 0);
    const fault = this.#faultAt(server, readyMs);
    const isLost = fault?.effect === 'killed';
    return { status, ttlSeconds, headers, workMs, readyMs: isLost ? fault.fromMs : readyMs, isLost };
  }

  #faultAt(server: string, atMs: number): Fault | undefined {
    return this.#site.faults?.find((fault) => fault.server === server && isWithin(atMs, fault));
  }

  #strangersStatus(target: string, { ttlSeconds }: Resource, cookies?: string): number | null {
    const { login } = this.#site;
    if (!login || ttlSeconds || target === '/healthz' || (cookies?.includes(`${login.cookie}=`) ?? true))
      return null;
    return target === '/' ? login.homeStatus : login.status;
  }

  #faultyStatus(server: string, target: string, isShallow: boolean, atMs: number): number | null {
    const fault = this.#faultAt(server, atMs);
    if (typeof fault?.effect !== 'number' || (fault.sparesProbes && isShallow)) return null;
    if (!target.startsWith(fault.prefix ?? '')) return null;
    const requests = this.#requestsDuring.get(fault) ?? 0;
    this.#requestsDuring.set(fault, requests + 1);
    return requests % (fault.every ?? 1) === 0 ? fault.effect : null;
  }

  #resourceAt(server: string, target: string): Resource {
    const { servers, otherWorkMs } = this.#site;
    const isMaintenance = servers.some(({ id, role }) => id === server && role === 'maintenance');
    if (isMaintenance || target === '/healthz') return { workMs: TRIVIAL_MS };
    return this.#resources.get(target) ?? { workMs: otherWorkMs };
  }

  #endOf(id: string, startMs: number, workMs: number): number {
    let endMs = startMs + workMs;
    for (const { server, fromMs, untilMs } of this.#site.pauses)
      if (server === id && fromMs < endMs && startMs < untilMs) endMs += untilMs - Math.max(fromMs, startMs);
    return endMs;
  }
}

// What has really gone wrong on a site: the faults that were injected, and the requests that have failed.
import type { Fault, Span } from '../harm/model/site.ts';
import { STREAM_PATH, type WatchedHistory, type WatchedSite } from './model.ts';

/** `status`: a backend's own response. `delay`: it responds late, or not at all. `own`: Roundel's response. */
export type Cause = 'status' | 'own' | 'timeout' | 'delay' | 'connection';

export interface InjectedFault extends Span {
  readonly pool: string;
  /** A fault is that of one server, or of one path on all servers. */
  readonly server?: string;
  readonly path?: string;
  readonly causes: readonly Cause[];
  readonly status?: number;
}

export interface Failure {
  readonly atMs: number;
  readonly pool: string;
  readonly path: string;
  readonly isOfBackend: boolean;
}

/** A response that takes this long is a report that outlasts its pool's timeout. */
const TIMES_OUT_MS = 3_000;

/** As Roundel names an endpoint. */
export const pathOf = (target: string): string => target.replace(/\?.*/, '').replace(/\/\d+$/, '/{id}');

function causesOf({ effect, holdMs }: Fault): Cause[] {
  if (typeof effect === 'number') return holdMs ? ['status', 'delay'] : ['status'];
  // A connection to a server without power times out.
  return effect === 'off' ? ['connection', 'timeout', 'delay'] : ['connection'];
}

export class Truth {
  readonly faults: readonly InjectedFault[];
  /** Those that clients have seen. */
  readonly failures: readonly Failure[];
  readonly #site: WatchedSite;

  constructor(site: WatchedSite, { answers, streams }: WatchedHistory) {
    this.#site = site;
    const ofServer = (server: string) => ({ server, pool: this.#poolOfServer(server) });
    const ofPaths = site.visits.flatMap(({ target, atMs, resource }): InjectedFault[] => {
      const where = { pool: this.poolOfPath(target), path: pathOf(target) };
      const own = site.ownErrors;
      if (own && target.startsWith(own.prefix)) return [{ ...where, ...own, causes: ['own'] }];
      if (resource.exception) return [{ ...where, ...resource.exception, causes: ['status'] }];
      const when = { fromMs: atMs, untilMs: atMs + resource.workMs };
      return resource.workMs >= TIMES_OUT_MS ? [{ ...where, ...when, causes: ['timeout'] }] : [];
    });
    this.faults = [
      ...(site.faults ?? []).map((one) => ({
        ...one,
        ...ofServer(one.server),
        causes: causesOf(one),
        ...(typeof one.effect === 'number' && { status: one.effect }),
      })),
      ...site.pauses.map((one) => ({
        ...one,
        ...ofServer(one.server),
        causes: ['timeout', 'delay'] as const,
      })),
      ...ofPaths,
    ];
    this.failures = [
      ...site.visits.map(({ target }, i) => ({ target, answer: answers[i] })),
      ...streams.map((answer) => ({ target: STREAM_PATH, answer })),
    ].flatMap(({ target, answer }) =>
      answer && (answer.status ?? 0) >= 500
        ? {
            atMs: answer.atMs,
            pool: this.poolOfPath(target),
            path: pathOf(target),
            isOfBackend:
              answer.server !== null && !(site.ownErrors && target.startsWith(site.ownErrors.prefix)),
          }
        : [],
    );
  }

  /** Every pool but `web` has a route and a first path segment of its own name. */
  poolOfPath(target: string): string {
    const [, name = ''] = target.split(/[/?]/);
    return this.#site.config.routes?.some(({ id, pool }) => id === name && pool === name) ? name : 'web';
  }

  failsProbes({ pool, path }: InjectedFault): boolean {
    return path !== undefined && path === this.#site.config.pools?.[pool]?.health?.path;
  }

  poolOfRoute(route: string): string | undefined {
    return this.#site.config.routes?.find(({ id }) => id === route)?.pool ?? undefined;
  }

  #poolOfServer(server: string): string {
    const pools = Object.entries(this.#site.config.pools ?? {});
    return pools.find(([, { backends }]) => backends?.some(({ id }) => id === server))?.[0] ?? '';
  }
}

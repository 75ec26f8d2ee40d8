// Builds sites that have a webhook, and on which something goes wrong after a healthy time.
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { seededRandom } from '../../../core/random.ts';
import { wordOf } from '../harm/generate/audience.ts';
import { times } from '../harm/generate/traits.ts';
import {
  type ApiCall,
  type Fault,
  type Site,
  type Span,
  type Visit,
  WEBHOOK_URL,
} from '../harm/model/site.ts';

export const [A, B] = ['a.test', 'b.test'];
export const BACKENDS = [A, B].map((id) => ({ id, url: `http://${id}` }));
export const ROUTES = [{ id: 'site', pool: 'web' }];

export interface Story extends Pick<Site, 'faults' | 'objectFaults' | 'calls' | 'withoutSecret'> {
  /** Requests a second. Default 1. */
  readonly rate?: number;
  /** The visitors come until then. */
  readonly untilMs: number;
  readonly isolates?: number;
  /** Its fields replace those of a site with two backends and health checks. */
  readonly config?: ConfigDocument;
  /** Changes the visit with this index and time. */
  readonly visit?: (index: number, atMs: number) => Partial<Visit> | false;
}

export function siteOf({ rate = 1, untilMs, isolates = 1, config, visit, ...rest }: Story): Site {
  const random = seededRandom(1);
  const visits = times((rate * untilMs) / 1_000, (index): Visit => {
    const atMs = Math.round((1_000 * (index + random.next())) / rate);
    return {
      atMs,
      client: index % 50,
      isolate: Math.floor(isolates * random.next()),
      method: 'GET',
      target: `/${wordOf(index % 7)}`,
      resource: { workMs: 50 },
      cookies: [],
      ...visit?.(index, atMs),
    };
  });
  return {
    seed: 1,
    summary: '',
    config: {
      pools: { web: { backends: BACKENDS, health: { path: '/healthz' } } },
      routes: ROUTES,
      alerts: [{ url: WEBHOOK_URL }],
      ...config,
    },
    centers: isolates > 1 ? times(isolates, (center) => center) : null,
    servers: [A, B].map((id) => ({ id, role: 'primary', workers: 50 })),
    pauses: [],
    purges: [],
    otherWorkMs: 10,
    healthyUntilMs: untilMs,
    visits,
    ...rest,
  };
}

export const span = (fromS: number, untilS: number): Span => ({
  fromMs: 1_000 * fromS,
  untilMs: 1_000 * untilS,
});

/** A status spares the health endpoint. */
export const faultsOf = (effect: Fault['effect'], when: Span, servers = [A, B]): Fault[] =>
  servers.map((server) => ({ server, effect, sparesProbes: true, ...when }));

export const failing = (target: string, when: Span, status = 500): Partial<Visit> => ({
  target,
  resource: { workMs: 50, exception: { ...when, status } },
});

export const statusAt = (second: number): ApiCall => ({ atMs: 1_000 * second, path: 'status' });

export const patchAt = (second: number, body: object): ApiCall => ({
  atMs: 1_000 * second,
  method: 'PATCH',
  path: 'config',
  body,
});

export const cachedFor = (ttlSeconds: number, cache = {}) => ({
  config: { routes: ROUTES.map((route) => ({ ...route, cache: { enabled: true, ...cache } })) },
  visit: () => ({ resource: { workMs: 50, ttlSeconds } }),
});

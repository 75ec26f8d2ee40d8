// The pools that generated routes use, and what the manual says of them. origins.ts gives each a server of its name.

export interface ModelPool {
  /** Makes the edge use a socket instead of fetch, unless the backend has a binding. */
  readonly passHost?: boolean;
  readonly backend?: { readonly state?: 'disabled'; readonly binding?: string };
  /** How `health.port` responds to probes. The backend's own port responds the opposite way. */
  readonly probed?: 'healthy' | 'unhealthy';
  /** The backend is not in the configuration, but registers itself with a key. */
  readonly isDiscovered?: boolean;
  readonly fallbackPool?: string;
  readonly strategy?: { readonly key: string[] };
  readonly affinity?: { type: 'cookie'; ttlSeconds: number; sameSite?: string; domain?: string };
}

/** The one service that the edge is bound to. */
export const BINDING = 'ORIGIN';
export const AFFINITY_COOKIE = 'roundel-affinity';
/** Covers the hosts of some sites. */
export const DOMAIN = 'shared.test';

/** It lasts so long that no pause leads to its renewal. */
const COOKIE = { type: 'cookie', ttlSeconds: 86_400 } as const;

export const POOLS: Readonly<Record<string, ModelPool>> = {
  fetch: {},
  socket: { passHost: true },
  canary: { isDiscovered: true },
  neighbor: {},
  auth: {},
  disabled: { backend: { state: 'disabled' }, fallbackPool: 'fallback' },
  fallback: {},
  mirror: {},
  'socket-mirror': { passHost: true },
  bound: { backend: { binding: BINDING }, passHost: true },
  unbound: { backend: { binding: 'ABSENT' }, fallbackPool: 'fallback' },
  healthy: { probed: 'healthy', fallbackPool: 'fallback' },
  unhealthy: { probed: 'unhealthy', fallbackPool: 'fallback' },
  sticky: { affinity: { ...COOKIE, sameSite: 'Strict', domain: DOMAIN } },
  // Each request has another key, so only a cookie keeps a user in one pool of the split.
  'sticky-canary': { affinity: { ...COOKIE, sameSite: 'None' }, strategy: { key: ['header:x-trace'] } },
};

/** The pool that takes the requests for `name`. */
export function servingPool(name: string): string {
  const { backend: { state, binding = BINDING } = {}, probed, fallbackPool = '' } = POOLS[name] ?? {};
  return state === 'disabled' || binding !== BINDING || probed === 'unhealthy' ? fallbackPool : name;
}

// Without active health checks, events about a dead backend stop when its requests do. That is no recovery.

import type { Config } from '../config/schema/schema.ts';
import { isInRotation } from '../in-rotation.ts';
import { FAILURES } from '../metrics/passive-health.ts';

const OF_BACKEND = new Set(['backend-ejected', ...FAILURES]);

/** Whether the cause of an alert remains. `down`: "POOL/BACKEND" of those that fail passive health checks. */
export function isStillDown(
  { type, subject }: { readonly type: string; readonly subject: string },
  { pools, routes }: Pick<Config, 'pools' | 'routes'>,
  down: ReadonlySet<string>,
): boolean {
  const takersOf = (name = '') => {
    const pool = Object.hasOwn(pools, name) ? pools[name] : undefined;
    if (pool === undefined || pool.health) return [];
    return pool.backends.filter(isInRotation).map(({ id }) => `${name}/${id}`);
  };
  if (OF_BACKEND.has(type)) return down.has(subject) && takersOf(subject.split('/')[0]).includes(subject);
  if (type !== 'request-failed') return false;
  const takers = takersOf(routes.find(({ id }) => id === subject)?.pool);
  return takers.length > 0 && takers.every((backend) => down.has(backend));
}

// The cache policy of a route without settings, for tests that parse no configuration.
import type { CachePolicy } from '../../../core/cache/policy.ts';

export const DEFAULT_CACHE_POLICY: CachePolicy = {
  heuristics: false,
  defaultTtlSeconds: 0,
  statusTtlSeconds: {},
  staleWhileRevalidateSeconds: 0,
  targetedFields: ['Roundel-CDN-Cache-Control', 'CDN-Cache-Control'],
};

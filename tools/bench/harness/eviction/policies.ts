// The eviction policies by name. The product uses `roundel`; the others are for comparison.

import type { EvictionPolicy } from '../../../../core/cache/eviction/policy.ts';
import { RoundelPolicy } from '../../../../core/cache/eviction/roundel-policy.ts';
import { Fifo, Lru } from './fifo.ts';
import { S3Fifo } from './s3-fifo.ts';
import { Sieve } from './sieve.ts';

/** @param bytesMax the capacity, for policies that divide it */
export type PolicyMaker = (bytesMax: number) => EvictionPolicy;

export const EVICTION_POLICIES = {
  roundel: () => new RoundelPolicy(),
  'roundel-bytes': () => new RoundelPolicy({ sizeExponent: 0 }),
  's3-fifo': (bytesMax) => new S3Fifo(bytesMax),
  sieve: () => new Sieve(),
  lru: () => new Lru(),
  fifo: () => new Fifo(),
} as const satisfies Record<string, PolicyMaker>;

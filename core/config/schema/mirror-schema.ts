// The schema of traffic mirroring: copies of a route's requests that go to another pool.

import * as z from 'zod';
import { poolName } from '../values/names.ts';
import { decimal } from '../values/ranges.ts';

export const mirrorSchema = z
  .strictObject({
    pool: poolName.describe('Pool that receives the mirrored requests.'),
    ratio: decimal(0, 1).default(1).describe('Fraction of requests to mirror.'),
    unsafeMethods: z.boolean().default(false).describe('Also mirror unsafe methods, such as POST.'),
  })
  .describe(
    'Shadow traffic: mirrors requests to another pool, marked `Roundel-Mirror: 1`. The responses are ' +
      'discarded. Not mirrored: requests served from the cache, WebSockets, and requests with a body over ' +
      '64 KiB or of unknown length.',
  );

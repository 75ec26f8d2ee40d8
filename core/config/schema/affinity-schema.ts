// The schema of session affinity (sticky sessions).

import * as z from 'zod';
import { checkedString } from '../values/checked-string.ts';
import { type FieldError, formatPath } from '../values/field-error.ts';
import { cookieNameProblem } from '../values/field-rules.ts';
import { integer } from '../values/ranges.ts';

export const affinitySchema = z.strictObject({
  type: z
    .enum(['none', 'cookie'])
    .default('none')
    .describe(
      '`cookie`: sticky sessions, by a signed cookie. Requires the secret `ROUNDEL_AFFINITY_SECRET`, which `roundel start` generates outside a cluster. ' +
        'Backends do not receive the cookie.',
    ),
  name: checkedString(
    cookieNameProblem,
    'Name of the cookie. Pools that share a host need different names.',
  ).default('roundel-affinity'),
  ttlSeconds: integer(1, 31_536_000)
    .default(3_600)
    .describe(
      '`Max-Age` of the cookie in seconds. Requests in the second half of that time renew it. A WebSocket or event stream extends it to at least 30 days.',
    ),
  sameSite: z
    .string()
    .regex(/^(?:[Ll]ax|[Ss]trict|[Nn]one)$/, 'must be "Lax", "Strict" or "None"')
    .optional()
    .describe(
      '`SameSite` of the cookie: `Lax` (the default), `Strict`, or `None` for pages that other sites ' +
        'embed or call. `None` needs https.',
    ),
  domain: z
    .string()
    .max(253)
    .regex(
      /^\.?(?:[A-Za-z0-9_-]+\.)+[A-Za-z][A-Za-z0-9-]*$/,
      'must be a domain such as "example.com", without a port or "*"',
    )
    .optional()
    .describe(
      '`Domain` of the cookie, so that it applies to all subdomains. On other hosts, and by default, the cookie is host-only.',
    ),
  onUnavailable: z
    .enum(['temporary', 'sticky', 'none'])
    .default('temporary')
    .describe(
      "Failover while a client's backend is unavailable. `temporary`: use another backend " +
        'until it is back. `sticky`: move to another backend permanently. `none`: return an ' +
        'error. Clients of a removed backend always get another one.',
    ),
  epoch: z.int().min(0).default(0).describe('Change this number to invalidate all cookies issued so far.'),
});

interface ConfigWithAffinity {
  readonly pools: Readonly<Record<string, { readonly affinity: z.output<typeof affinitySchema> }>>;
}

/** Returns an error for each pool with cookie affinity. Call it only if the signing secret is not set. */
export function unsignedAffinities({ pools }: ConfigWithAffinity): FieldError[] {
  return Object.entries(pools)
    .filter(([, { affinity }]) => affinity.type === 'cookie')
    .map(([name]) => ({
      path: formatPath(['pools', name, 'affinity', 'type']),
      message: 'needs the secret ROUNDEL_AFFINITY_SECRET, which is not set',
    }));
}

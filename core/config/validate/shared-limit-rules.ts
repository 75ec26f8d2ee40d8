// Checks that routes which share a rate limit agree on it. With different settings, a window would follow whichever route
// came last, or the routes would not meet in one count at all.

import { rateLimitSchema } from '../schema/site-rules-schema.ts';
import { getOwn, jsonEquals } from '../values/json.ts';
import type { ReportIssue } from '../values/refuse.ts';

const SHARED = ['requests', 'windowSeconds', 'key', 'scope'] as const;

/** O(routes). */
export function checkSharedLimits(routes: readonly unknown[], refuse: ReportIssue): void {
  const firsts = new Map<string, { index: number; limit: Record<(typeof SHARED)[number], unknown> }>();
  routes.forEach((route, index) => {
    const written = getOwn(route, 'rateLimit');
    // Parsing fills in the defaults. The schema reports a limit that is invalid.
    const limit = getOwn(written, 'name') === undefined ? undefined : rateLimitSchema.safeParse(written).data;
    if (limit?.name === undefined) return;
    const first = firsts.get(limit.name) ?? { index, limit };
    firsts.set(limit.name, first);
    for (const field of SHARED) {
      if (jsonEquals(limit[field], first.limit[field])) continue;
      refuse(
        ['routes', index, 'rateLimit', field],
        `must be ${JSON.stringify(first.limit[field])}, as in routes[${first.index}], which shares the limit "${limit.name}": for a limit of its own, change or remove \`name\``,
      );
    }
  });
}

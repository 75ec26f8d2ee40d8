// Executes an authorized PURGE or BAN request (purge-method.ts): translates what it selects into a purge of the admin
// API. A sender that is authorized only by its IP address may be limited to certain routes.

import { routeMark } from '../../core/cache/purging/purge-marks.ts';
import type { EvaluatedPurge } from '../../core/control-plane/purge-method/evaluate-purge.ts';
import type { Selected } from '../../core/control-plane/purge-method/read-purge.ts';
import type { Role } from '../api/auth.ts';
import { type Caller, snapshotOf } from '../api/call-object.ts';
import { invalid } from '../api/problem.ts';
import { validated } from '../api/validate.ts';
import { type PurgeOptions, purgeSchema, selectionOf } from './purge-options.ts';
import { purgeSelection, reported } from './run-purge.ts';

export interface PurgeReport {
  readonly id: string;
  /** How the request was read, in the terms of the admin API. `routes`: the only ones that it reached. */
  readonly purged: Partial<PurgeOptions> & { readonly routes?: readonly string[] };
  /** How many entries that covered; null if unknown. */
  readonly matched: number | null;
  readonly warnings?: readonly string[];
}

/** Throws 422 if the request is not understood. */
export async function purgeSelected(
  caller: Caller,
  by: Role | 'address',
  evaluated: EvaluatedPurge,
): Promise<PurgeReport> {
  const { read, address } = evaluated;
  if (read.type === 'unreadable') throw invalid([{ path: read.part, message: read.message }]);
  const purged = { ...purgeOptionsOf(read, evaluated), soft: read.soft };
  const options = validated(purgeSchema, purged);
  const selection = selectionOf(
    options,
    (await snapshotOf(caller)).config,
    by === 'address' ? 'cache-purge' : by,
  );
  const isWide = read.type === 'tags' || read.type === 'everything';
  const only = isWide && by === 'address' && address.type === 'allowed' ? address.only : null;
  if (only === null) {
    const { purgeId, matched } = await purgeSelection(caller, by, selection);
    return { id: purgeId, purged, matched, ...reported(selection.warnings) };
  }

  const purgeId = caller.edge.newRequestId();
  let matched: number | null = 0;
  // One purge for each route keeps each within the size of the API's.
  for (const [index, route] of only.entries()) {
    const responseTags = options.all ? [routeMark(route)] : options.tags.map((tag) => routeMark(route, tag));
    const named = { purgeId: index === 0 ? purgeId : `${purgeId}.${index}` };
    const part = await purgeSelection(caller, by, { ...selection, all: false, responseTags }, named);
    matched = matched === null || part.matched === null ? null : matched + part.matched;
  }
  return { id: purgeId, purged: { ...purged, routes: only.map(({ id }) => id) }, matched };
}

function purgeOptionsOf(selected: Selected, { target }: EvaluatedPurge): Partial<PurgeOptions> {
  switch (selected.type) {
    case 'url':
      return { urls: [target.canonicalUrl] };
    case 'prefix':
      return { prefixes: [`${target.scheme}://${target.host}${selected.path}`] };
    case 'tags':
      return { tags: [...selected.tags] };
    case 'everything':
      return { all: true };
  }
}

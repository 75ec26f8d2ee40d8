// The dry run of a PURGE or BAN request, for `explain`: reports which route would accept it, whether its sender is
// authorized and what it selects. Nothing is purged.
import type { Explained } from '../../core/api/explain.ts';
import { parseTarget } from '../../core/http/url/target.ts';
import { evaluatePurge } from '../../core/purge-method/evaluate-purge.ts';
import { isPurgeMethod } from '../../core/purge-method/read-purge.ts';
import { NOTHING_EXPLAINED } from '../data-plane/decisions/explanation.ts';
import { type ExplainInput, requesterFromInput } from '../data-plane/explain.ts';
import type { Edge, EdgeSnapshot } from '../isolate/edge.ts';
import { explainedPurge, tokensIn } from './purge-sender.ts';

/** Returns null if the edge would not handle the request as a purge. */
export async function explainPurge(
  edge: Edge,
  snapshot: EdgeSnapshot,
  input: ExplainInput,
): Promise<Explained | null> {
  const target = parseTarget(input.url);
  if (!isPurgeMethod(input.method) || target.type !== 'target') return null;
  const evaluated = evaluatePurge(snapshot.config, target, input.method, requesterFromInput(input, edge.env));
  if (evaluated.acceptedBy === null) return null;
  const tokens = await tokensIn({ headers: new Headers(input.headers) }, edge.env);
  const { version: configVersion, healthEpoch } = snapshot;
  return {
    ...NOTHING_EXPLAINED,
    configVersion,
    healthEpoch,
    route: evaluated.acceptedBy.id,
    ...explainedPurge(evaluated, tokens),
  };
}

// Turns the edge's decisions about a request (route, rules, cache, pool, backend) into the sequence of steps, or
// "stops", that the Explain view draws: what was decided at each, and why.
import type { Explained, ExplainedCandidate, Explanation } from '../../../core/api/explain.ts';
import { isEdgeResponse, removedText } from '../../../core/status/explanation-text.ts';

export interface Stop {
  readonly name: string;
  readonly what: string;
  readonly why: string;
  readonly isProblem?: boolean;
}

const POOL_REASONS = {
  route: 'named by the route',
  split: 'by the split of the route',
  fallback: 'fallback: the previous pool has no available backend',
} as const;

/** A request that is served from the cache goes no further, but the page also shows where it would have gone. */
export function stopsOf(explained: Explained | Explanation): Stop[] {
  const { route, cache, poolPath, candidates, chosen, shard } = explained;
  if (route === null)
    return [{ name: 'Route', what: 'none', why: 'no route matches: the client gets 404', isProblem: true }];
  const first = { name: 'Route', what: route, why: 'the first match' };
  const rule = explained.rules.at(-1);
  if (rule?.passes === false) return [first, stopOfRule(rule, explained.location)];
  const passed = passedOver(candidates, chosen);
  const removed = removedText(explained);
  return [
    first,
    ...(removed === '' ? [] : [{ name: 'Removed', what: removed, why: 'before the cache and the origin' }]),
    {
      name: 'Cache',
      what: cache.decision,
      why: reasonOf(cache, shard),
    },
    ...poolPath.map(({ pool, reason }) => ({ name: 'Pool', what: pool, why: POOL_REASONS[reason] })),
    ...passed.map(({ backend, reason }) => ({
      name: 'Skipped',
      what: backend,
      why: reason,
      isProblem: true,
    })),
    ...('attempts' in explained && explained.attempts.length > 0
      ? explained.attempts.map(stopOfAttempt)
      : [lastStop(cache.decision, chosen)]),
  ];
}

function stopOfRule(line: Explained['rules'][number], location: string | undefined): Stop {
  const { rule, reason } = line;
  if (location !== undefined) return { name: 'Location', what: location, why: reason };
  if (isEdgeResponse(line)) return { name: 'Served by', what: rule, why: reason };
  return { name: 'Ends at', what: rule, why: reason, isProblem: true };
}

/** A live request has its attempts instead of a prediction. */
function stopOfAttempt({ backend, outcome, status }: Explanation['attempts'][number]): Stop {
  if (outcome === 'answered')
    return { name: 'Served by', what: backend, why: status === null ? '' : `with ${status}` };
  return { name: 'Tried', what: backend, why: outcome, isProblem: true };
}

function lastStop(decision: string, chosen: string | null): Stop {
  if (decision === 'hit')
    return { name: 'Served by', what: 'the cache', why: chosen ? `a miss would go to ${chosen}` : '' };
  if (chosen === null) return { name: 'Goes to', what: 'none', why: 'no eligible backend', isProblem: true };
  return { name: 'Goes to', what: chosen, why: 'the first eligible backend' };
}

/** Some decisions are their own reason. */
function reasonOf({ decision, reason }: Explained['cache'], shard: number | null): string {
  const why = reason === decision ? [] : [reason];
  return [...why, ...(shard === null ? [] : [`shard ${shard}`])].join(', ');
}

const PASSED_SHOWN = 2;

/** The first few backends that come before the chosen one and may not be used. */
function passedOver(
  candidates: readonly ExplainedCandidate[],
  chosen: string | null,
): readonly ExplainedCandidate[] {
  const chosenIndex = candidates.findIndex(({ backend }) => backend === chosen);
  const before = chosenIndex < 0 ? candidates : candidates.slice(0, chosenIndex);
  return before.filter(({ accepted }) => !accepted).slice(0, PASSED_SHOWN);
}

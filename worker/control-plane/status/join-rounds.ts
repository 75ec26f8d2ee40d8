// Merges the results of an on-demand health check (probe-call.ts) from several vantages, the locations that probe, into
// one result for each backend.
import type { ProbeResult, ProbeRound } from '../../../durable-objects/interfaces/health-monitor.ts';

export type JoinedResult = ProbeResult & { readonly vantages: Record<string, ProbeResult> };

export interface JoinedRound {
  readonly backends: Record<string, JoinedResult>;
  /** Backends that the round had no time for. */
  readonly unprobed: string[];
}

/**
 * The majority decides whether a backend is ok; in a tie, the first vantage. The result shown is that of the first
 * vantage on the deciding side.
 */
export function joinRounds(
  backends: readonly string[],
  rounds: readonly (readonly [vantage: string, round: ProbeRound])[],
): JoinedRound {
  const unprobed: string[] = [];
  const joined = backends.flatMap((id): [string, JoinedResult][] => {
    const seen = rounds.flatMap(([vantage, { results }]) => {
      const result = Object.hasOwn(results, id) ? results[id] : undefined;
      return result === undefined ? [] : [[vantage, result] as const];
    });
    const votes = seen.reduce((sum, [, { ok }]) => sum + (ok ? 1 : -1), 0);
    const shown = seen.map(([, result]) => result).find(({ ok }) => votes === 0 || ok === votes > 0);
    if (shown === undefined) unprobed.push(id);
    return shown === undefined ? [] : [[id, { ...shown, vantages: Object.fromEntries(seen) }]];
  });
  return { backends: Object.fromEntries(joined), unprobed };
}

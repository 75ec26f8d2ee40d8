// Probes all backends of a pool once for a user who asks. Nothing of it is stored.
import type { Pool } from '../../core/config/schema/schema.ts';
import { newWaysMet } from '../../core/origins/way.ts';
import type { ProbeResult, ProbeRound } from '../interfaces/health-monitor.ts';
import type { CauseOfError } from './cause-of-error.ts';
import { probe } from './probe.ts';

/** After this time no more probes are started. */
const ROUND_MS_MAX = 20_000;

/** Takes at most 20 s and one probe. If the pool has no `health`, no backend is probed. */
export async function probeAll(
  { backends, health, refusals }: Pool,
  vantage: string,
  atOnce: number,
  causeOf?: CauseOfError,
): Promise<ProbeRound> {
  if (health === undefined) return { results: {}, unprobed: backends.map(({ id }) => id) };
  const deadlineAt = Date.now() + ROUND_MS_MAX;
  const waiting = [...backends];
  const results: [string, ProbeResult][] = [];
  const unprobed: string[] = [];
  const worker = async (): Promise<void> => {
    while (waiting.length > 0 && Date.now() < deadlineAt) {
      const backend = waiting.shift();
      if (backend === undefined) continue;
      const { unknownBecause, ...result } = await probe(
        backend,
        health,
        vantage,
        newWaysMet(),
        causeOf,
        refusals,
      );
      if (unknownBecause === 'limit') unprobed.push(backend.id, ...waiting.splice(0).map(({ id }) => id));
      else results.push([backend.id, result]);
    }
  };
  await Promise.all(Array.from({ length: atOnce }, worker));
  return { results: Object.fromEntries(results), unprobed: [...unprobed, ...waiting.map(({ id }) => id)] };
}

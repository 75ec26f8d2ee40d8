// Records what an attempt proves about its backend, for pools that skip probes while traffic proves the backend's health.

import type { AttemptOutcome } from '../../../core/load-balancing/attempts/attempt-outcome.ts';
import type { ProofLog } from '../../../core/load-balancing/health/proof-log.ts';

interface ProofContext {
  readonly edge: { readonly proofs: ProofLog };
  readonly snapshot: { readonly version: number };
}

interface ProbedPool {
  readonly name: string;
  readonly config: { readonly health?: { readonly skipWhenTrafficProves: boolean } | undefined };
}

/** `status`: null if no response arrived. A status from 400 on proves nothing: the client may have caused it. */
export function recordProof(
  { edge, snapshot }: ProofContext,
  { name, config }: ProbedPool,
  backend: string,
  outcome: AttemptOutcome,
  status: number | null,
  nowMs: number,
): void {
  if (!config.health?.skipWhenTrafficProves || outcome === 'edge-error') return;
  const isGood = outcome === 'success';
  if (isGood && (status === null || status >= 400)) return;
  edge.proofs.record(snapshot.version, name, backend, isGood, nowMs);
}

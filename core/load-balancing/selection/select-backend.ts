// Selects a backend: goes through a balancer's order and applies what is not the strategy's task, such as state,
// earlier attempts, limits, ejections, health and the pool's layers (selection-layers.ts). A backend that the client is
// pinned to comes first, then the healthy ones. If the share of healthy backends is below the panic threshold, ejected
// and then unhealthy ones follow, because so many failures at once are more likely a false alarm than real. If none of
// these may be tried, there is no backend.
import { pickInTier } from './pick-in-tier.ts';
import type { SelectionLayers, Tier } from './selection-layers.ts';
import {
  checkCandidate,
  hardSkipReason,
  isLimit,
  type LimitSkipReason,
  pinnedSkipReason,
  type SelectionInput,
  SOFT_SKIP_REASONS,
  type SoftSkipReason,
  skipReasonOf,
} from './skip-reasons.ts';
import { tiersInOrder } from './tiers.ts';

export type Selection =
  | {
      readonly type: 'backend';
      /** Index into `backends`. */
      readonly backend: number;
      readonly reason: 'healthy';
    }
  | {
      readonly type: 'backend';
      readonly backend: number;
      /** The client belongs to this backend. */
      readonly reason: 'pinned';
      /** The ejection or health status that is ignored because the client may use no other backend. */
      readonly despite: SoftSkipReason | null;
    }
  | {
      readonly type: 'backend';
      readonly backend: number;
      /** No healthy backend could be used, and too few are healthy. */
      readonly reason: 'last-resort';
      /** The ejection or health status that is ignored. */
      readonly despite: SoftSkipReason;
    }
  | {
      readonly type: 'no-backend';
      /** `all-tried`: only backends that this request has already tried are left. */
      readonly reason: 'no-backends' | 'all-refused' | 'all-tried';
    }
  | {
      readonly type: 'no-backend';
      /** Only limits keep some backends out, so one may be free a moment later. */
      readonly reason: 'all-limited';
      /** `at-capacity` if that applies to any of them, since it ends with the next response. */
      readonly limit: LimitSkipReason;
    };

/** Counts the active backends with a weight, and those of them that are neither unhealthy nor ejected. O(n). */
export function healthyShare(input: SelectionInput): {
  readonly healthy: number;
  readonly eligible: number;
} {
  const counts = { healthy: 0, eligible: 0 };
  input.backends.forEach(({ state, weight }, index) => {
    if (state !== 'active' || weight === 0) return;
    counts.eligible++;
    if (input.availabilityOf(index).isUsable) counts.healthy++;
  });
  return counts;
}

/** True if a healthy backend could be selected now, not counting the pinned one. O(n); takes no turn. */
export function hasHealthyChoice(input: SelectionInput): boolean {
  return input.backends.some((_, index) => skipReasonOf(input, index) === null);
}

function isPanic(input: SelectionInput): boolean {
  const { healthy, eligible } = healthyShare(input);
  return healthy < eligible * (input.panicThreshold ?? 1);
}

/** Explains why no backend is left. O(n). */
function noBackend(input: SelectionInput): Selection {
  const { backends, pinned } = input;
  if (backends.length === 0) return { type: 'no-backend', reason: 'no-backends' };
  const mayPanic = isPanic(input);
  const candidates = pinned?.exclusive
    ? [{ hard: pinnedSkipReason(input, pinned.index), isUsable: true }]
    : backends.map((_, index) => ({
        hard: hardSkipReason(input, index),
        isUsable: mayPanic || input.availabilityOf(index).isUsable,
      }));
  const limits = candidates.flatMap(({ hard, isUsable }) => (isUsable && isLimit(hard) ? [hard] : []));
  const [limit] = limits.includes('at-capacity') ? (['at-capacity'] as const) : limits;
  if (limit !== undefined) return { type: 'no-backend', reason: 'all-limited', limit };
  const tried = candidates.some(({ hard }) => hard === 'already-tried');
  return { type: 'no-backend', reason: tried ? 'all-tried' : 'all-refused' };
}

/** The selection for a pinned client, or null if it must choose like the others. O(1) unless no backend is left. */
export function selectPinned(input: SelectionInput): Selection | null {
  const { pinned } = input;
  if (!pinned) return null;
  const isTakeable = pinnedSkipReason(input, pinned.index) === null;
  const despite = isTakeable ? input.availabilityOf(pinned.index).doubt : null;
  if (isTakeable && (despite === null || (pinned.exclusive && !input.isHealthRequired))) {
    return { type: 'backend', backend: pinned.index, reason: 'pinned', despite };
  }
  return pinned.exclusive ? noBackend(input) : null;
}

/** O(1) while the first choice is healthy and the states of the tiers are known, otherwise O(n). */
export function selectBackend(input: SelectionInput): Selection {
  const { layers } = input;
  const ofPinned = selectPinned(input);
  if (ofPinned !== null) return ofPinned;
  const tiers = layers ? tiersInOrder(input, layers) : null;
  if (tiers) input.record?.recordTiers(tiers);
  const healthy = layers && tiers ? pickInTiers(input, layers, tiers) : pickPlainly(input);
  if (healthy >= 0) return { type: 'backend', backend: healthy, reason: 'healthy' };
  if (!isPanic(input)) return noBackend(input);
  const balancers = tiers?.map(({ balancer }) => balancer) ?? [input.balancer];
  // Each pass starts where the one before started, since a pass without a pick takes no turn.
  for (const despite of SOFT_SKIP_REASONS) {
    for (const balancer of balancers) {
      for (const backend of balancer.order(input.key, input.pool, true)) {
        if (checkCandidate(input, backend) === despite) {
          return { type: 'backend', backend, reason: 'last-resort', despite };
        }
      }
    }
  }
  return noBackend(input);
}

/** Returns a backend index, or −1 if none is usable. */
function pickPlainly(input: SelectionInput): number {
  const { balancer, key, pool } = input;
  if (balancer.first) {
    const first = balancer.first(key, pool);
    if (first >= 0 && checkCandidate(input, first) === null) return first;
  }
  for (const backend of balancer.order(key, pool))
    if (checkCandidate(input, backend) === null) return backend;
  return -1;
}

function pickInTiers(input: SelectionInput, layers: SelectionLayers, tiers: readonly Tier[]): number {
  for (const tier of tiers) {
    const backend = pickInTier(input, layers, tier);
    if (backend >= 0) return backend;
  }
  return -1;
}

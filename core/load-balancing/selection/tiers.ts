// Failover between the tiers of a pool (groups of backends of equal priority): decides which tier gets a request, by
// Envoy's rule for priority levels: the health of a tier is its healthy share times `overprovisioning`, at most 1. Each
// tier takes that part of the traffic, as far as the tiers before it leave any; if all tiers together have less than 1,
// the parts are scaled up. Shares are by weight. The tier for a key is fixed by a hash of it, so when a tier loses
// health, the same keys always leave it first.
import { keyChance } from '../strategies/key-chance.ts';
import type { SelectionLayers, Tier, TierState } from './selection-layers.ts';
import type { SelectionInput } from './skip-reasons.ts';

/** Different from the strategies' seeds, so that each of them gets an even sample of the keys. */
const TIER_SEED = 0x71e25;

/** The share of each tier, in order. If no tier has any health, the first gets everything. O(tiers). */
export function tierLoads(healthyRatios: readonly number[], overprovisioning: number): number[] {
  const healths = healthyRatios.map((ratio) => Math.min(1, ratio * overprovisioning));
  const total = Math.min(
    1,
    healths.reduce((sum, health) => sum + health, 0),
  );
  let left = 1;
  return healths.map((health, index) => {
    const load = total === 0 ? Number(index === 0) : Math.min(left, health / total);
    left -= load;
    return load;
  });
}

/** O(1) if they are known, otherwise O(backends). */
export function tierStates(input: SelectionInput, layers: SelectionLayers): readonly TierState[] {
  const { tiers, knownStates } = layers;
  let states = knownStates?.get(tiers);
  if (states === undefined) {
    states = countTierStates(input, layers);
    knownStates?.set(tiers, states);
  }
  return states;
}

function countTierStates(input: SelectionInput, layers: SelectionLayers): TierState[] {
  const { tiers, overprovisioning } = layers;
  const ratios = tiers.map((tier) => healthyRatio(input, tier));
  // If no tier is healthy, the first one with an active backend gets everything.
  const loads = tierLoads(
    ratios.map((ratio) => ratio ?? 0),
    overprovisioning,
  );
  const first = ratios.findIndex((ratio) => ratio !== null);
  const isNobodyHealthy = ratios.every((ratio) => !ratio);
  return tiers.map((tier, index) => ({
    tier,
    healthyRatio: ratios[index] ?? 0,
    load: isNobodyHealthy ? Number(index === Math.max(0, first)) : (loads[index] ?? 0),
  }));
}

/** The tier for this request first, then the others in order, for retries. O(tiers) if their states are known. */
export function tiersInOrder(input: SelectionInput, layers: SelectionLayers): readonly Tier[] {
  const { tiers, hashSeed, random } = layers;
  if (tiers.length === 1) return tiers;
  const states = tierStates(input, layers);
  if ((states[0]?.load ?? 0) >= 1) return tiers;
  let left = keyChance(input.key, TIER_SEED ^ hashSeed, random);
  let home: Tier | undefined;
  for (const { tier, load } of states) {
    if (load === 0) continue;
    // Rounding may leave the sum of the loads below 1; then the last tier is used.
    home = tier;
    left -= load;
    if (left < 0) break;
  }
  return home === undefined ? tiers : [home, ...tiers.filter((tier) => tier !== home)];
}

/** Null if no backend of the tier may get traffic. */
function healthyRatio(input: SelectionInput, { backendIndexes }: Tier): number | null {
  let eligible = 0;
  let healthy = 0;
  for (const index of backendIndexes) {
    const backend = input.backends[index];
    if (backend?.state !== 'active' || backend.weight === 0) continue;
    eligible += backend.weight;
    if (input.availabilityOf(index).isUsable) healthy += backend.weight;
  }
  return eligible === 0 ? null : healthy / eligible;
}

// Chooses the load-balancing strategy for a request that a busy backend has refused (shed). Hashing strategies and
// `first-available` keep their own order of alternatives. All others change to weighted random: if each isolate took
// the next backend in turn, all would follow the same cycle, and clusters of busy backends would grow.
import { BALANCERS, type BalancerType } from '../strategies/create-balancer.ts';

const HAS_ALTERNATIVES: ReadonlySet<string> = new Set<BalancerType>([
  'consistent-hash',
  'maglev',
  'rendezvous',
  'first-available',
]);

/** The strategy by which the other backends are chosen. */
export function strategyAfterRefusal(type: BalancerType): BalancerType {
  if (!Object.hasOwn(BALANCERS, type))
    throw new Error(`Cannot choose others: there is no strategy "${type}"`);
  return HAS_ALTERNATIVES.has(type) ? type : 'weighted-random';
}

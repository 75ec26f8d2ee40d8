// Describes each load-balancing strategy in one line, for the form that changes a pool's strategy.
import type { Pool } from '../../../core/config/schema/schema.ts';

export type StrategyType = Pool['strategy']['type'];

export const STRATEGIES: Readonly<Record<StrategyType, string>> = {
  'round-robin': 'Each backend in turn, whatever its weight. For identical backends.',
  'weighted-round-robin':
    'Each backend in turn, in proportion to its weight. For backends of different capacity.',
  random: 'A random backend, whatever its weight. For traffic that is spread thinly over many locations.',
  'weighted-random': 'A random backend, in proportion to its weight.',
  'least-requests': 'The less busy of two random backends. For requests whose duration varies widely.',
  'peak-ewma': 'The faster and less busy of two random backends. For backends of different speed.',
  'consistent-hash': 'The same backend for the same key. For backends that hold caches or sessions.',
  maglev: 'The same backend for the same key, more evenly. A change of backends also moves a few other keys.',
  rendezvous: 'The same backend for the same key, with exact weights. For up to a few dozen backends.',
  'first-available': 'The first healthy backend in the list. For active-passive failover.',
};

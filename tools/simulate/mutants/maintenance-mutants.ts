// Deliberate bugs in maintenance (garbage collection): what is no longer needed stays on an idle shard.
import type { Mutant } from './mutant.ts';

const R = 'core/replication/';
const ALARM = `${R}primary/alarm.ts`;

export const MAINTENANCE_MUTANTS: readonly Mutant[] = [
  {
    name: 'a group at rest keeps what was purged',
    file: ALARM,
    find: 'discardDueT(state, primary), ',
    replace: '',
  },
  {
    name: 'a quiesced group keeps expired entries',
    file: ALARM,
    find: 'expiryDue(state) + QUIESCED_EXPIRY_DELAY_MS',
    replace: 'Infinity',
  },
  {
    name: 'a quiet log keeps its tombstones',
    file: ALARM,
    find: ', noOpDueT(state, primary)',
    replace: '',
  },
  {
    name: 'only many ops in one instance make a replica forget',
    file: `${R}apply/apply.ts`,
    find: 'step.state.sweptAtOp = -Infinity;',
    replace: ';',
  },
  {
    name: 'hibernation forgets that a sweep is due',
    file: `${R}state/initial-state.ts`,
    find: 'store.maintenance() ?? initialMaintenance(store.newestChunkAt())',
    replace: '{ ...(store.maintenance() ?? initialMaintenance(null)), unusedAt: null }',
  },
  {
    name: 'a restarted primary does not scan for stamps',
    file: `${R}replica.ts`,
    find: 'resumeMaintenance(current, primary);',
    replace: '',
  },
  {
    name: 'a pass leaves rows that are purged and expired',
    file: `${R}primary/discard.ts`,
    find: "visibility.type === 'expired' ? 'expire' : 'discard'",
    replace: "'discard'",
  },
];

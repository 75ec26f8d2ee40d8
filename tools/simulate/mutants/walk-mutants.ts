// Deliberate bugs in walks (scans) through many key-value entries.
import type { Mutant } from './mutant.ts';

const WALK = 'core/replication/reads/walk.ts';

export const WALK_MUTANTS: readonly Mutant[] = [
  {
    name: 'entries on disk and in memory count twice',
    file: WALK,
    find: 'stored.filter(({ key }) => !inMemory.has(key))',
    replace: '[...stored]',
  },
  {
    name: 'entries in memory count in each step',
    file: WALK,
    find: ' && (upTo === null || compareTexts(key, upTo) <= 0)',
    replace: '',
  },
  {
    name: 'entries that were purged count',
    file: WALK,
    find: 'isLiveOrLocked(step, row, t)',
    replace: 'row.expireAt === null || row.expireAt > t',
  },
];

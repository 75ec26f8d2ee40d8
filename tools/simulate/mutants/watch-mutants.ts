// Deliberate bugs in the changes that watchers of key-value entries receive.
import type { Mutant } from './mutant.ts';

const CHANGES = 'core/replication/watches/changes.ts';
const PURGED = 'core/replication/watches/purged-entries.ts';
const PROGRESS = 'core/replication/watches/watch-progress.ts';

export const WATCH_MUTANTS: readonly Mutant[] = [
  {
    name: 'watchers are not notified that the log was truncated',
    file: CHANGES,
    find: 'if (!this.#isInLog(from)) return reset;',
    replace: '',
  },
  {
    name: 'watchers are notified of ops before they are applied',
    file: CHANGES,
    find: 'const { applied } = state.head;',
    replace: 'const applied = state.log.last.op;',
  },
  {
    name: 'watchers are not notified that entries expire',
    file: CHANGES,
    find: "      case 'expire':\n      case 'evict':",
    replace: "      case 'evict':",
  },
  {
    name: 'a quiesced group leaves its watchers with expired entries',
    file: 'core/replication/primary/alarm.ts',
    find: 'const expiryAt = state.isWatched ? expiryDue(state) : Number.POSITIVE_INFINITY;',
    replace: 'const expiryAt = Number.POSITIVE_INFINITY;',
  },
  {
    name: 'watchers are not notified of purges by tag',
    file: PURGED,
    find: "if (selector.type === 'tag') return true;",
    replace: '',
  },
  {
    name: 'the scan for purged entries ends after its first part',
    file: CHANGES,
    find: 'scan.after = part.after;',
    replace: '',
  },
  {
    name: 'a slower replica sets its watchers back',
    file: PROGRESS,
    find: 'since.op > reached.op || at.op <= reached.op',
    replace: 'since.op > reached.op',
  },
  {
    name: 'a watcher that received a part has a bookmark for all',
    file: PROGRESS,
    find: 'if (reached === null || reached.op < shown) return null;',
    replace: 'if (reached === null) return null;',
  },
  {
    name: 'a watcher takes an older state than it has seen in part',
    file: PROGRESS,
    find: 'shows < shown',
    replace: 'shows < 0',
    also: [
      { file: CHANGES, find: 'head.applied < atLeast', replace: 'head.applied < (since?.op ?? 0 * atLeast)' },
    ],
  },
];

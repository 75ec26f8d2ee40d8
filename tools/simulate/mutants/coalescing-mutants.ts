// Deliberate bugs in request coalescing: which request fetches, which ones wait, and what the waiting ones are served.
import type { Mutant } from './mutant.ts';

const R = 'core/replication/';

export const COALESCING_MUTANTS: readonly Mutant[] = [
  {
    name: 'joiner takes a pre-purge flight',
    file: `${R}reads/leases.ts`,
    find: 'const isOvertaken = held !== undefined && isNewer(primary.newestPurge, held.token);',
    replace: 'const isOvertaken = false;',
  },
  {
    name: 'pre-purge flight prolonged',
    file: `${R}reads/leases.ts`,
    find: 'if (ofKey === undefined || held === undefined || isNewer(primary.newestPurge, token)) return false;',
    replace: 'if (ofKey === undefined || held === undefined) return false;',
  },
  {
    name: 'join without a confirm round',
    file: `${R}client/read-level.ts`,
    find: "return level === 'bounded' || level === 'any';",
    replace: "return level !== 'session';",
  },
  {
    name: 'a lease while another one runs',
    file: `${R}reads/leases.ts`,
    find: 'if (held !== undefined && !isOvertaken && isUnexpired(held, nowMs, leaseMs))',
    replace: 'if (held !== undefined && !isOvertaken && isUnexpired(held, nowMs, leaseMs / 2))',
  },
  {
    name: 'a fill does not end its lease',
    file: `${R}primary/commit.ts`,
    find: '      else releaseLease(primary, command.key, command.token);\n',
    replace: '',
    also: [
      {
        file: `${R}primary/commit.ts`,
        find: "import { releaseLease, revokeLease, revokeOlderLeases } from '../reads/leases.ts';",
        replace: "import { revokeLease, revokeOlderLeases } from '../reads/leases.ts';",
      },
    ],
  },
  {
    name: 'joined on what was confirmed before',
    file: 'core/cache/coalescing/flights.ts',
    find: 'if (response === null || this.#confirmation === null || ticket > this.#confirmedUpTo) return null;',
    replace: 'if (response === null || this.#confirmation === null || ticket < 0) return null;',
    also: [
      {
        file: 'core/cache/coalescing/flights.ts',
        find: 'if (this.#confirmedUpTo >= this.#waiting && this.runningLocalFetch(nowMs) !== null) return false;',
        replace: 'if (this.#confirmedUpTo > 0 && this.runningLocalFetch(nowMs) !== null) return false;',
      },
    ],
  },
  {
    name: "joined on another fetch's lease",
    file: 'core/cache/coalescing/joining.ts',
    find: 'return leaseHolder === fetchId;',
    replace: 'return leaseHolder !== null;',
  },
];

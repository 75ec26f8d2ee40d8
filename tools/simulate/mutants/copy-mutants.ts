// Deliberate bugs in how long edges use their copies. Each breaks one assumption that copies rely on.
import type { Mutant } from './mutant.ts';

const R = 'core/replication/';

export const COPY_MUTANTS: readonly Mutant[] = [
  {
    name: 'no change is ever noted',
    edits: [
      {
        file: `${R}state/copies.ts`,
        find: 'state.head.changedT = t;',
        replace: 'state.head.changedT = 0 * t;',
      },
    ],
  },
  {
    name: 'a fill over a live response is no change',
    edits: [
      {
        file: `${R}apply/apply-fill.ts`,
        find: 'if (isOverCopied(step, point, siblings)) noteChange(step, point);',
        replace: '',
      },
    ],
  },
  {
    name: 'an eviction is no change',
    edits: [{ file: `${R}apply/apply-removal.ts`, find: "command.type === 'evict' || (", replace: '(' }],
  },
  {
    name: 'the higher bound counts',
    edits: [
      {
        file: `${R}client/group-freshness.ts`,
        find: 'found.until - Math.max(0, found.boundMs - boundMs)',
        replace: 'found.until + Math.max(0, boundMs - Infinity)',
      },
    ],
  },
  {
    name: 'copies outlive the freshness of what they show',
    edits: [
      {
        file: 'core/cache/held-answers.ts',
        find: 'return lasting !== undefined && nowMs < lasting.endsAt && nowMs < lasting.renewedUntil();',
        replace: 'return lasting !== undefined && nowMs < lasting.renewedUntil();',
      },
    ],
  },
  {
    name: 'time is trusted across lives',
    edits: [
      {
        file: `${R}state/copies.ts`,
        find: 'return writtenAt >= state.head.clockT;',
        replace: 'return writtenAt >= 0 * state.head.clockT;',
      },
    ],
  },
  {
    name: 'a backup tells freshness by its own clock',
    edits: [
      {
        file: `${R}reads/freshness.ts`,
        find: 'if (primary !== null) return givenTime(state, nowMs);',
        replace: 'if (primary !== null || latestT === null) return nowMs;',
      },
    ],
  },
  {
    name: 'a fill that was stored long ago is a copy again',
    edits: [
      {
        file: `${R}primary/commit.ts`,
        find: 'const isStoredHere = row?.writtenAt === appliedT && row.item === item;',
        replace: 'const isStoredHere = row?.writtenAt !== appliedT + 1 || row.item === item;',
      },
    ],
  },
];

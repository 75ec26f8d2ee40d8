// The failover rules that no configuration field promises. Each must earn its place: it comes with an edit that turns it
// off, and a cell in which that costs more than a few requests.
import type { Edit } from '../../../tools/simulate/mutants/mutant.ts';
import type { Costs } from './costs.ts';

export interface Rule extends Edit {
  readonly cell: string;
  readonly saves: keyof Costs;
}

/** Losing this many more requests in an incident is a fair price for one rule less. */
export const FAIR_PRICE = 3;

const MONITOR = 'durable-objects/health-monitor/probed-backends.ts';
const JUDGE = 'core/load-balancing/health/judge-backend.ts';
const EDGE = 'worker/data-plane/health';

const rule = (cell: string, saves: keyof Costs, file: string, find: string, replace = 'false'): Rule => ({
  cell,
  saves,
  file,
  find,
  replace,
});

export const RULES: Readonly<Record<string, Rule>> = {
  'one probe confirms a failed request': rule(
    'all-404 probes @brief',
    'failed',
    MONITOR,
    'health.fall === undefined',
  ),
  'equal statuses trigger a probe': rule(
    'all-404 probes @one',
    'failed',
    `${EDGE}/record-evidence.ts`,
    'SAME_STATUS_MIN = 3',
    'SAME_STATUS_MIN = Infinity',
  ),
  'a failed connection skips the backend': rule(
    'kill plain @many',
    'extra',
    'core/load-balancing/backend/record.ts',
    'outage?.isSkipped',
  ),
  'it is far worse than its peers': rule('half-500 plain @one', 'failed', JUDGE, 'worse !== null'),
  'it fails eight requests in a row': rule(
    'last-500 standby @one',
    'failed',
    JUDGE,
    'tally.errors < Math.max(ERRORS_MIN, failuresMin)',
    'true',
  ),
  'it is silent': rule(
    'freeze plain @one',
    'slow',
    'core/load-balancing/health/evidence.ts',
    'deviation > 0',
  ),
  'isolates share an ejection': rule(
    'pages-500 plain @brief',
    'failed',
    `${EDGE}/share-evidence.ts`,
    'config.outlier.maxEjectedRatio === 0',
    'true',
  ),
  'silence renews a shared ejection': rule(
    'long-freeze plain @brief',
    'slow',
    `${EDGE}/slow-attempt.ts`,
    'this.#reportStall();',
    '{}',
  ),
  'a rolling deploy ends a shared ejection': rule(
    'rolling-503 plain @brief',
    'failed',
    'core/load-balancing/shared/shared-outliers.ts',
    'one.ejections === 1',
  ),
  'a retest ends an ejection': rule(
    'last-500 fallback @one',
    'maintenance',
    `${EDGE}/retest.ts`,
    '!hasRecovered',
    'true',
  ),
  'quick probes confirm a recovery': rule(
    'kill-last auth+probes @one',
    'failed',
    MONITOR,
    'CONFIRM_MS = 100',
    'CONFIRM_MS = 1_000',
  ),
};

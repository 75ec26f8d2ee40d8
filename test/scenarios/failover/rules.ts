// The failover rules that no configuration field promises, each with a switch that turns it off. rate-rules.ts shows what
// they earn on the generated sites.
import type { Plugin } from 'esbuild';
import { withEdits } from '../../../tools/simulate/mutants/plant.ts';
import type { Costs } from './costs.ts';

interface Rule {
  /** A cell of the table in which the rule saves more than a few requests. */
  readonly cell: string;
  readonly saves: keyof Costs;
  readonly file: string;
  readonly find: string;
  /** `ON` stands for the switch, which should be read only when the rule would act, and `$&` for the text found. */
  readonly replace: string;
}

/** Losing this many more requests in an incident is a fair price for one rule less. */
export const FAIR_PRICE = 3;

const MONITOR = 'durable-objects/health-monitor/probed-backends.ts';
const CORE = 'core/load-balancing';
const JUDGE = `${CORE}/health/judge-backend.ts`;
const EDGE = 'worker/data-plane/health';

const rule = (cell: string, saves: keyof Costs, file: string, find: string, replace = '$& && ON'): Rule => ({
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
    '$& && (result.ok || ON)',
  ),
  'equal statuses trigger a probe': rule(
    'all-404 probes @one',
    'failed',
    `${EDGE}/record-evidence.ts`,
    'if (hasAlternatives(pool)',
    '$& && pool.config.health && ON',
  ),
  'a failed connection skips the backend': rule(
    'kill plain @many',
    'extra',
    `${CORE}/backend/record.ts`,
    'outage?.isSkipped',
  ),
  'it is far worse than its peers': rule(
    'half-500 plain @one',
    'failed',
    JUDGE,
    'isWorseThanPeers(evidence, failuresMin)',
  ),
  'it is silent': rule(
    'freeze plain @one',
    'slow',
    `${CORE}/selection/skip-reasons.ts`,
    "backlog === 'none'",
  ),
  'isolates share an ejection': rule(
    'pages-500 plain @brief',
    'failed',
    `${CORE}/shared/shared-outliers.ts`,
    "decision.action === 'eject'",
  ),
  'silence renews a shared ejection': rule(
    'long-freeze timeout-30s @brief',
    'slow',
    `${EDGE}/slow-attempt.ts`,
    'shareAttempt(ctx',
    'ON && $&',
  ),
  'a retest ends an ejection': rule(
    'last-500 fallback @one',
    'maintenance',
    `${EDGE}/retest.ts`,
    "!== 'passed'",
    '$& || !ON',
  ),
  'quick probes confirm a recovery': rule(
    'kill-last auth+probes @one',
    'failed',
    MONITOR,
    '?? CONFIRM_MS',
    '?? (ON ? CONFIRM_MS : 1_000)',
  ),
};

/** A build with these obeys a site's `withoutRule`. */
export const SWITCHES: Plugin = withEdits(
  ...Object.entries(RULES).map(([name, { file, find, replace }]) => ({
    file,
    find,
    replace: find.replace(find, replace.replace(/\bON\b/, `isRuleOn('${name}')`)),
  })),
);

// What becomes of a backend's problem when its ejection ends. test/scenarios/alerts has whole sites.
import { expect, it } from 'vitest';
import { parseConfig } from '../../../../../core/config/validate/parse-config.ts';
import type { FailureRun } from '../../../../../core/monitoring/problems/failure-runs.ts';
import type { ProblemRecord } from '../../../../../core/monitoring/problems/problem.ts';
import { advance, EMPTY_LOG } from '../../../../../core/monitoring/problems/problem-log.ts';
import { observationOf } from '../../../../../core/monitoring/status/findings.ts';

const NOW = 1_800_000_000_000;
const ago = (seconds: number): number => NOW - 1_000 * seconds;
const known = <T>(value: T) => ({ type: 'known', value }) as const;

interface Situation {
  readonly hasProbes?: boolean;
  /** Seconds since a check last saw the ejection, and since the last failure. */
  readonly seen: number;
  readonly failed: number;
  readonly servedSince?: number;
  readonly type?: string;
  readonly overAt?: number;
  /** Of the run of failures. */
  readonly subject?: string;
}

function problemAfterCheck({
  hasProbes = true,
  seen,
  failed,
  servedSince = 0,
  type,
  overAt,
  subject = 'web/a',
}: Situation) {
  const web = { backends: [{ id: 'a', url: 'http://a.test' }], ...(hasProbes && { health: { path: '/' } }) };
  const parsed = parseConfig({ pools: { web }, routes: [{ id: 'all', pool: 'web' }] });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  const span = { subject: 'web/a', since: ago(200) };
  const problem: ProblemRecord = {
    ...span,
    type: type ?? 'backend-down',
    what: 'is ejected',
    lastAt: ago(seen),
    lastingAt: ago(100),
    turnSince: span.since,
    times: 1,
    returns: 0,
    overAt: overAt ?? null,
    quietMs: 20_000,
  };
  const run: FailureRun = {
    ...span,
    scope: 'attempts',
    subject,
    requests: 9,
    failed: 9,
    lastAt: ago(failed),
    after: { requests: servedSince, failed: 0 },
  };
  const log = { ...EMPTY_LOG, open: [problem] };
  const silent = { type: 'silent', why: '' } as const;
  const inputs = {
    nowMs: NOW,
    version: silent,
    pools: known({ config: parsed.config, pools: {} }),
    shards: known([]),
    stats: silent,
    events: known([]),
    incidents: [],
    purges: silent,
    recorded: { ...log, runs: [run], history: [] },
  };
  return advance(log, observationOf(inputs, ['site'], NOW)).log.open[0];
}

it.each<[string, Situation, boolean]>([
  ['its ejection has just ended', { seen: 60, failed: 100 }, true],
  ['it has just failed again', { seen: 90, failed: 60 }, true],
  ['only its probes have reached it for a minute', { seen: 61, failed: 100 }, false],
  ['nothing has reached it for a minute', { seen: 61, failed: 100, hasProbes: false }, true],
  ['it has only been worse than its peers', { seen: 61, failed: 100, type: 'backend-failing' }, true],
  ['only another backend has failed', { seen: 15, failed: 20, subject: 'web/b' }, false],
  ['an earlier check has seen its end', { seen: 15, failed: 20, overAt: NOW }, false],
  ['it has served a request', { seen: 15, failed: 20, servedSince: 1 }, false],
])("whether a backend's problem stays open if %s", (_, situation, isOpen) => {
  expect(problemAfterCheck(situation)?.overAt === null).toBe(isOpen);
});

it.each<[Situation, number, number]>([
  [{ seen: 30, failed: 10 }, 10, 10],
  [{ seen: 30, failed: 40 }, 30, 40],
  [{ seen: 30, failed: 110 }, 30, 100],
  [{ seen: 30, failed: 10, type: 'backend-failing' }, 30, 100],
])('a failure after an ejection shows that the fault has lasted: %j', (situation, last, lasting) => {
  expect(problemAfterCheck(situation)).toMatchObject({
    lastAt: ago(last),
    lastingAt: ago(lasting),
    returns: 0,
  });
});

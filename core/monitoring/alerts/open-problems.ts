// The problems that the metrics export: those of which a webhook hears, or will hear if they last, whether or not one is configured.

import { dueAt, poolOf, rankOf } from '../problems/alert-rules.ts';
import { isSame, type OpenProblem, type ProblemRecord } from '../problems/problem.ts';
import type { AlertState } from './alert-tracker.ts';

/** The example rule waits for 30 s, and must still fire for a problem that was alerted and is over at once. */
const KEPT_MS = 60_000;

/** Only further failures can show that the others last, such as a burst of errors or an ejection. */
const isLasting = (problem: ProblemRecord): boolean =>
  problem.overAt === null && problem.lastingAt === undefined && dueAt(problem) !== null;

/** `ended`: the problems that were closed. O(problems²). */
export function openProblemsOf(
  { open, receivers }: Pick<AlertState, 'open' | 'receivers'>,
  ended: readonly ProblemRecord[],
  nowMs: number,
): OpenProblem[] {
  const isAlerted = ({ type, announced, joined }: ProblemRecord) =>
    (announced ?? joined) !== undefined || receivers.some(({ events }) => events.includes(type));
  return [
    ...open.filter((one) => isAlerted(one) || isLasting(one)),
    ...ended.filter((one) => isAlerted(one) && Math.abs(nowMs - one.lastAt) < KEPT_MS),
  ]
    .filter((one, i, all) => all.findIndex((other) => isSame(one, other)) === i)
    .map((one) => ({
      type: one.type,
      subject: one.subject,
      severity: rankOf(one) > 0 ? 'error' : 'warning',
      pool: poolOf(one) ?? '',
    }));
}

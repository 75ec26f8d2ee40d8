// The problems that the metrics export: those of which a webhook hears, whether or not one is configured.

import { poolOf, rankOf } from '../problems/alert-rules.ts';
import { isSame, type OpenProblem } from '../problems/problem.ts';
import type { AlertState } from './alert-tracker.ts';

/** A problem counts from its alert until its end is sent, which is long enough for a scrape. O(problems²). */
export function openProblemsOf({
  open,
  closing,
  receivers,
}: Pick<AlertState, 'open' | 'closing' | 'receivers'>): OpenProblem[] {
  const isListed = (type: string) => receivers.some(({ events }) => events.includes(type));
  return [...open, ...closing.filter(({ isEndSent }) => !isEndSent)]
    .filter(({ type, announced, joined }) => announced ?? joined ?? isListed(type))
    .filter((one, i, all) => all.findIndex((other) => isSame(one, other)) === i)
    .map((one) => ({
      type: one.type,
      subject: one.subject,
      severity: rankOf(one) > 0 ? 'error' : 'warning',
      pool: poolOf(one) ?? '',
    }));
}

// What a receiver is told, and how the problems of a message (grouping.ts) are put into words.

import { counted, listed } from '../../support/text/plain-text.ts';
import { poolOf, rankOf } from '../problems/alert-rules.ts';
import { isSame, type Named, type ProblemRecord, severityOf } from '../problems/problem.ts';
import type { Message } from './grouping.ts';

export interface Alert extends Named {
  readonly id: string;
  readonly state: 'began' | 'ended';
  readonly severity: 'warning' | 'error';
  /** Epoch ms. */
  readonly since: number;
  readonly endedAt: number | null;
  /** How often the problem has been reported. */
  readonly times: number;
  /** An earlier message has opened this alert. */
  readonly isUpdate?: true;
  readonly pool?: string | undefined;
  /** The host that the pool serves, or else the deployment. */
  readonly site?: string | undefined;
  /** The news comes first. */
  readonly problems?: readonly AlertedProblem[];
}

interface AlertedProblem extends Named, Pick<Alert, 'state'> {
  readonly failedRequests: number | null;
}

/** Further problems are named by their subjects, so that a chat message has room for all. */
const SENTENCES_MAX = 4;
/** All queued alerts are stored in one row. */
const PROBLEMS_MAX = 50;
const WHAT_MAX = 4_000;

/** Null if it has no news of that severity. */
export function alertOf(message: Message, minSeverity: Alert['severity']): Omit<Alert, 'id'> | null {
  const { type: kind, leader } = message;
  const name = leader.announced ?? leader;
  const severity = severityOf(name.type);
  const wanted = (all: readonly ProblemRecord[]) =>
    all.filter((one) => minSeverity !== 'error' || isSame(one, leader) || rankOf(one) > 0);
  const [added, resolved, remaining] = [
    wanted(message.added),
    wanted(message.resolved),
    wanted(message.remaining),
  ];
  if ((minSeverity === 'error' && severity !== 'error') || added.length + resolved.length === 0) return null;
  const parts = [
    kind !== 'update' && !isSame(name, leader) && name.what,
    describe(added),
    added.find(({ advice }) => advice)?.advice,
    resolved.length > 0 && `${kind === 'update' ? 'resolved: ' : ''}${describe(resolved)}`,
    remaining.length > 0 &&
      `still open: ${listed(subjectsOf(remaining), kind === 'ended' ? Infinity : SENTENCES_MAX)}`,
  ];
  return {
    state: kind === 'ended' ? 'ended' : 'began',
    severity,
    type: name.type,
    subject: name.subject,
    what: parts.filter(Boolean).join('; ').slice(0, WHAT_MAX),
    since: leader.since,
    endedAt: kind === 'ended' ? Math.max(...resolved.map(({ lastAt }) => lastAt)) : null,
    times: leader.times,
    ...(kind === 'update' && { isUpdate: true }),
    pool: poolOf(leader),
    problems: [...added, ...resolved, ...remaining].slice(0, PROBLEMS_MAX).map((one) => ({
      state: resolved.includes(one) ? 'ended' : 'began',
      type: one.type,
      subject: one.subject,
      what: one.what,
      failedRequests: one.failed ?? null,
    })),
  };
}

const subjectsOf = (problems: readonly Named[]): string[] => [
  ...new Set(problems.map(({ subject }) => subject)),
];

/** That most of a subject's requests fail says that some do. */
const IMPLIED_BY = new Map([
  ['high-error-ratio', 'pool-failing'],
  ['url-failing', 'url-down'],
]);

function describe(all: readonly ProblemRecord[]): string {
  const problems = all.filter(
    ({ type, subject }) => !all.some((one) => isSame(one, { type: IMPLIED_BY.get(type) ?? '', subject })),
  );
  const sentences = problems.slice(0, SENTENCES_MAX).map(sentenceOf);
  const others = subjectsOf(problems.slice(SENTENCES_MAX));
  return [...sentences, ...(others.length > 0 ? [`also ${listed(others, Infinity)}`] : [])].join('; ');
}

function sentenceOf({ what, failedBefore, failed, dismissal }: ProblemRecord): string {
  // A problem's own sentence counts only its latest turn.
  const total = failedBefore && failed ? ` (${counted(failed, 'failed request')} in all)` : '';
  return `${what}${total}${dismissal === undefined ? '' : ` (it has not recovered, but ${dismissal})`}`;
}

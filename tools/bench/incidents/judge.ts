// The goals of the incidents lab, and when Roundel counts as worse than a peer.
import { invariant, type NumberRow, row } from '../report/number-row.ts';
import { sum } from '../support/statistics.ts';
import { isRoundel } from './contenders.ts';
import type { Column, Run } from './play.ts';
import type { Totals } from './totals.ts';

/** Half of what makes a request slow, and half of the shortest outage. */
const STALL_MS_MAX = 500;
const RECOVERY_MS_MAX = 2_000;

export const failedOf = ({ failedGets, failedPosts }: Totals): number => failedGets + failedPosts;
export const wasTooBusy = ({ stallMs }: Run): boolean => stallMs > STALL_MS_MAX;

const peersOf = ({ columns }: Run) => columns.filter(({ side }) => side === 'peer');
const ownOf = ({ columns }: Run) => columns.filter(({ side }) => side === 'own');

/** Chance decides which requests are in flight at a fault, so a small excess is allowed unless none need fail. */
export function isWorse(column: Column, run: Run): boolean {
  if (!isRoundel(column) || column.side === 'own-tuned' || wasTooBusy(run)) return false;
  const best = Math.min(...peersOf(run).map(failedOf));
  return (
    failedOf(column) >
    best + (run.goal === 'no request lost' || run.goal === 'no harm' ? 0 : Math.max(2, best / 4))
  );
}

/**
 * A goal is left out if no incident that it applies to was judged. Invariants are judged on a busy machine too, or the
 * release gate would pass without them.
 */
export function incidentNumbers(runs: readonly Run[]): NumberRow[] {
  const calm = runs.filter((run) => !wasTooBusy(run));
  const compared = calm.filter((run) => peersOf(run).length > 0);
  const own = runs.flatMap(ownOf);
  const ownTuned = runs.flatMap(({ columns }) => columns.filter(({ side }) => side === 'own-tuned'));
  const withGoal = (goal: Run['goal'], judged: readonly Run[]) =>
    judged.filter((run) => run.goal === goal).flatMap(ownOf);
  const none = (figure: string, counts: readonly number[]) =>
    counts.length > 0 ? [row(figure, sum(counts), 'count', '≤', 0)] : [];
  const recoveries = calm.flatMap(ownOf).flatMap(({ recovery }) => recovery?.ms ?? []);
  return [
    ...none(
      'incidents worse than the best peer',
      compared
        .filter(({ goal }) => goal !== 'none')
        .map((run) => Number(ownOf(run).some((column) => isWorse(column, run)))),
    ),
    ...none(
      'requests lost in graceful deploys and restarts of 2 s',
      withGoal('no request lost', calm).map(failedOf),
    ),
    ...none('requests lost on healthy sites', withGoal('no harm', runs).map(failedOf)).map(invariant),
    ...(recoveries.length > 0
      ? [
          row(
            "longest time from a pool's recovery until visitors are back",
            Math.max(...recoveries),
            'ms',
            '≤',
            RECOVERY_MS_MAX,
          ),
        ]
      : []),
    ...none(
      'sessions moved by another client',
      own.flatMap(({ movedSessions }) => movedSessions ?? []),
    ).map(invariant),
    ...none(
      'streams broken by a change of weights',
      own.flatMap(({ brokenStreams }) => brokenStreams ?? []),
    ).map(invariant),
    ...none(
      'health statuses lost in a change of weights',
      own.flatMap(({ lostStatuses }) => lostStatuses ?? []),
    ).map(invariant),
    ...none(
      'POSTs that arrived twice',
      [...own, ...ownTuned].map(({ repeatedPosts }) => repeatedPosts),
    ).map(invariant),
    ...none('incidents not compared: a busy machine, or no peer', [runs.length - compared.length]),
  ];
}

export const breaksInvariant = (run: Run): boolean =>
  incidentNumbers([run]).some(({ kind, met }) => kind === 'invariant' && !met);

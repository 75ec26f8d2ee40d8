// Alarms and written rows are billed, and count toward the quotas of the Free plan. So the backends whose results do not
// change are probed in one round, and the time of that round is stored only as the monitor's alarm.
import { jsonEquals } from '../../core/config/values/json.ts';
import { isSteady, type MonitorState } from './probed-backends.ts';

/** The time of the next round, or null unless all probed backends are in it. O(n). */
function roundOf({ backends }: MonitorState): number | null {
  const probed = Object.values(backends).filter(({ nextProbeAt }) => nextProbeAt !== null);
  const at = probed[0]?.nextProbeAt ?? null;
  return probed.every((one) => one.nextProbeAt === at && isSteady(one) && !one.unreported) ? at : null;
}

function withTimes(state: MonitorState, lastProbeAt: number, nextProbeAt: number): MonitorState {
  const backends = Object.entries(state.backends).map(([id, one]) => [
    id,
    one.nextProbeAt === null ? one : { ...one, lastProbeAt, nextProbeAt },
  ]);
  return { ...state, backends: Object.fromEntries(backends) };
}

/** True if `caughtUp` recovers `state` from `stored`. O(n). */
export function isLaterRound(stored: MonitorState, state: MonitorState): boolean {
  const [before, after] = [roundOf(stored), roundOf(state)];
  return (
    before !== null &&
    after !== null &&
    before < after &&
    jsonEquals(withTimes(stored, 0, 0), withTimes(state, 0, 0))
  );
}

/** The state after the rounds that were not stored. The last probe may have been later by the jitter. O(n). */
export function caughtUp(stored: MonitorState, alarmAt: number, intervalMs: number): MonitorState {
  const roundAt = roundOf(stored);
  return roundAt !== null && roundAt < alarmAt ? withTimes(stored, alarmAt - intervalMs, alarmAt) : stored;
}

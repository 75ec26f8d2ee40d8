// (e) A dead backend returns under load. It must begin with a tenth of its share and reach a fair share within the
// slow start's window, and no user may notice.
import { row } from '../report/number-row.ts';
import { pause } from '../support/until.ts';
import { failures, fairness, fairnessPerSecond } from './figures.ts';
import { arrivals, PROBE_PATH, type ResilienceSetup, type Run, type StrategyType } from './setup.ts';

/**
 * Long enough to tell shares of 200 requests/s from chance: with 600 requests, the standard deviation is 7 % of a
 * fair share.
 */
const FAIR_FOR_MS = 3_000;

export async function comesBack(setup: ResilienceSetup, strategy: StrategyType): Promise<Run> {
  const { origins, quick, victim } = setup;
  const windowMs = quick ? 5_000 : 10_000;
  const settings = {
    health: { path: PROBE_PATH, intervalMs: 2_000, fastIntervalMs: 200 },
    slowStart: { windowMs },
  };
  await setup.prepare(`back-${strategy}`, strategy, settings);
  const loop = await setup.load();
  // Wait, because the retry budget grows with the requests and is not what this scenario measures.
  await pause(1_000);
  await victim.kill();
  await setup.untilReason('unhealthy');
  await victim.revive();
  await setup.untilReason('healthy', 'warming-up', 'ejected');
  // Measured from its return and not from its first request, because strategies that learn latencies may avoid it at
  // first.
  const backAt = Date.now();
  await pause(windowMs + FAIR_FOR_MS + 1_000);
  const { requests } = await loop.stop();
  // The victim's ledger begins at its restart.
  const [own, all] = [await arrivals([victim]), await arrivals(origins)];
  const shareOf = (fromMs: number, toMs: number): number =>
    fairness(own, all, origins.length, backAt + fromMs, backAt + toMs);
  const perSecond = fairnessPerSecond(own, all, origins.length, backAt, windowMs / 1_000 + 3);
  return {
    scenario: 'a dead backend comes back, slow start',
    strategy,
    numbers: [
      // For one of four backends at a warmth of 0.1 to 0.28, the share is 0.24 on average.
      row('its share in the first fifth of the window', shareOf(0, windowMs / 5), '×', '≤', 0.5),
      row('its share after the window', shareOf(windowMs, windowMs + FAIR_FOR_MS), '×', '≥', 0.75),
      row('client errors', failures(requests), 'count', '≤', 0),
      row('its first request after', Math.max(0, Math.min(...own) - backAt), 'ms'),
    ],
    notes: [`share second by second: ${perSecond.map((part) => part.toFixed(2)).join(' ')}`],
  };
}

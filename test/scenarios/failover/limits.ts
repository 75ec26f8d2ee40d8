// What each cell of the failover table may cost. A second of an incident is ten requests.
import type { Cell } from './cells.ts';
import type { Costs } from './costs.ts';

/** Later rows replace the figures of earlier ones, in the cells whose names match. */
type Rows = readonly (readonly [cells: RegExp, limits: Partial<Costs>])[];

const GOALS: Rows = [
  // On Cloudflare, reachability checks precede the requests that have been turned away.
  [/^(restart|restart-both|rolling|kill|power-off) .*@(many|brief)/, { extra: 30 }],
  [/^restart/, { slow: 25 }],
  [/^restart plain @many/, { extra: 17 }],
  [/^rolling /, { slow: 3 }],
  // The backend is down for 15 s, and then has to pass its probes.
  [/^kill-last/, { failed: 170, slow: 100 }],
  [/^kill-last .*@(many|brief)/, { extra: 65 }],
  // Visitors wait only while it may be a restart.
  [/^kill-last fallback/, { failed: 0, maintenance: 170, slow: 50 }],
  [/^returns-503/, { maintenance: 170, slow: 70, extra: 10 }],
  [/^(restart|restart-both|kill-last) standby/, { failed: 0, slow: 0 }],
  [/^(freeze|power-off)/, { slow: 15 }],
  // A backend that may be merely busy keeps its sessions.
  [/^freeze .*affinity/, { slow: 45 }],
  [/^power-off .*@(many|brief)/, { failed: 10 }],
  [/^long-freeze/, { failed: 20, slow: 25 }],
  [/^(all-503|all-404|pages-500|half-500) |^last-500 standby/, { failed: 20 }],
  [/^(all-503|all-404|pages-500|half-500) .*@one/, { failed: 12 }],
  [/^all-503 .*probes/, { failed: 7 }],
  // Only a probe can tell a 404 from a missing page.
  [/^all-404 plain/, { failed: 80 }],
  [/^rolling-503/, { failed: 30 }],
  [/^rolling-503 probes/, { failed: 14 }],
  // The only backend fails for 8 s, and an open circuit may last 5 s longer.
  [/^last-500 (?!standby)/, { failed: 85, extra: 15 }],
  [/^last-500 breaker/, { failed: 130 }],
  [/^last-500 fallback/, { failed: 12, maintenance: 85 }],
];

/** Where Roundel misses a goal. Lower these as it improves, and never raise a goal to fit. */
const SHORTFALLS: Rows = [
  // Without probes, a new isolate cannot know the age of an outage.
  [/^restart\S* fallback @brief/, { maintenance: 12 }],
  [/^kill-last (plain|maxInFlight\S*) @brief/, { slow: 150 }],
  // Isolates share neither silence nor 404s.
  [/^(freeze|power-off) .*@brief/, { slow: 45 }],
  [/^power-off plain @brief/, { failed: 55, slow: 95, extra: 48 }],
  // Without probes, only a timeout shows that a backend is frozen, and new isolates keep trying it until then.
  [/^long-freeze plain @brief/, { failed: 125, slow: 200 }],
  [/^long-freeze timeout-30s @brief/, { failed: 125, slow: 135 }],
  [/^all-404 probes @brief/, { failed: 26 }],
  // A retest that fails asks for a second page.
  [/^rolling-503 plain @one/, { extra: 5 }],
  // A shared ejection outlasts its backend's deploy, until the other backend is judged too.
  [/^rolling-503 plain @many/, { failed: 42 }],
  [/^rolling-503 plain @brief/, { failed: 33 }],
  // The Directory cannot retest, so it takes 32 errors, and a round of polls.
  [/^last-500 standby @(many|brief)/, { failed: 45 }],
  // The Directory never ejects the last backend. No isolate knows a page that has worked, since nobody here requests "/".
  [/^last-500 fallback.*@many/, { failed: 85, extra: 45 }],
  [/^last-500 fallback.*@brief/, { failed: 85 }],
];

export function violationsOf({ name }: Cell, costs: Costs): string[] {
  const limits: Costs = { failed: 0, maintenance: 0, slow: 0, extra: 4, repeated: 0 };
  for (const [cells, own] of [...GOALS, ...SHORTFALLS]) if (cells.test(name)) Object.assign(limits, own);
  return (Object.keys(limits) as (keyof Costs)[])
    .filter((cost) => costs[cost] > limits[cost])
    .map((cost) => `${cost} ${costs[cost]}>${limits[cost]}`);
}

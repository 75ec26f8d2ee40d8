// (d) Every backend is dead. The retry budget must keep the edge from sending many more requests than users do.
import { row } from '../report/number-row.ts';
import { pause } from '../support/until.ts';
import { failures } from './figures.ts';
import { PROBE_PATH, type ResilienceSetup, type Run, type StrategyType } from './setup.ts';

export async function allDown(setup: ResilienceSetup, strategy: StrategyType): Promise<Run> {
  const { quick, origins } = setup;
  // One attempt for each backend, the most that can be configured.
  const settings = {
    health: { path: PROBE_PATH, intervalMs: 1_000 },
    retry: { attemptsMax: origins.length },
  };
  await setup.prepare(`down-${strategy}`, strategy, settings);
  const refusers = await Promise.all(origins.map((origin) => origin.kill()));
  const loop = await setup.load();
  await pause(quick ? 10_000 : 30_000);
  const { requests } = await loop.stop();
  const attempts = refusers
    .flatMap(({ visitors }) => visitors)
    .filter(({ head }) => /^GET \/user\//.test(head)).length;
  return {
    scenario: 'all backends are down',
    strategy,
    numbers: [
      row('attempts a request', attempts / requests.length, '×', '≤', 1.25),
      row('requests', requests.length, 'count'),
      row('client errors', failures(requests), 'count'),
    ],
    notes: [],
  };
}

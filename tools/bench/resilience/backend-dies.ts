// (a) One of four backends is killed with `kill -9`. No user may notice, and after a second the edge must send it no
// new requests.
import { row } from '../report/number-row.ts';
import { pause } from '../support/until.ts';
import { failures, lastAfterMs } from './figures.ts';
import { PROBE_PATH, type ResilienceSetup, type Run, type StrategyType } from './setup.ts';

const scenario = 'one backend dies';

export async function backendDies(setup: ResilienceSetup, strategy: StrategyType): Promise<Run> {
  const { quick, victim } = setup;
  // The interval is too long for a probe, so only users' requests can reveal the death.
  const health = { path: PROBE_PATH, intervalMs: 3_600_000 };
  await setup.prepare(`dies-${strategy}`, strategy, { health }, victim);
  const loop = await setup.load();
  await pause(1_000);
  const killedAt = Date.now();
  const { visitors } = await victim.kill();
  // Before the `DeadBackend` had the port, requests were refused without a record. They are counted at the latest
  // possible time.
  const unseenMs = Date.now() - killedAt;
  await pause(quick ? 2_000 : 5_000);
  const reason = await setup.reason();
  const { requests } = await loop.stop();
  const users = visitors.filter(({ head }) => /^GET \/user\//.test(head)).map(({ at }) => at);
  return {
    scenario,
    strategy,
    numbers: [
      row('client errors', failures(requests), 'count', '≤', 0),
      row('last request to it', Math.max(unseenMs, lastAfterMs(users, killedAt)), 'ms', '≤', 1_000),
      row('requests seen there after its death', users.length, 'count'),
      row('requests', requests.length, 'count'),
    ],
    notes: [`explain calls it ${reason}`],
  };
}

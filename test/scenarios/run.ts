// Starts a deployment in workerd, and has it play cells.
import type { ConfigDocument } from '../../core/config/schema/schema.ts';
import { runMetered } from '../support/tools/run-metered.ts';
import type { Cell, Outcome } from './scenario.ts';

const SLICED = { enabled: true, maxObjectBytes: 1_000, maxSlicedBytes: 1_000_000 };

const CONFIG: ConfigDocument = {
  // With a binding, no request or probe takes a real socket.
  pools: { web: { backends: [{ id: 'a', url: 'http://origin.test', binding: 'ORIGIN' }] } },
  routes: [
    { id: 'files', match: { paths: ['/files/*'] }, pool: 'web', cache: SLICED },
    { id: 'pages', pool: 'web', cache: { enabled: true, heuristics: true, requestDirectives: true } },
  ],
};

/** Sites with cookies get their own deployment, since they use up the writes that a shard has for verdicts. */
const deploymentOf = ({ scenario }: Cell): string =>
  scenario.name.startsWith('cookies:') ? 'cookies' : 'others';

/** Returns the outcomes by the cells' names. With `tracesCalls`, traces include the calls to the shard. */
export async function playCells(
  cells: readonly Cell[],
  tracesCalls = false,
): Promise<Record<string, Outcome>> {
  const outcomes = {};
  for (const group of Map.groupBy(cells, deploymentOf).values()) {
    const names = group.map(({ name }) => name);
    Object.assign(
      outcomes,
      await runMetered({ entry: 'test/scenarios/worker/main.ts', config: CONFIG }, 'cells', {
        names,
        tracesCalls,
      }),
    );
  }
  return outcomes;
}

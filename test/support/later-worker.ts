// The distant Worker for tests, whose clock goes forward when it is told: a request with `Test-Later-Ms` comes so much
// later, for its edge. Objects keep the time of the first edge.
import type { Env } from '../../worker/types/env.ts';
import distant from './distant-worker.ts';

export { Directory, HealthMonitor, PurgeCoordinator, ShardReplica, Telemetry } from './distant-worker.ts';

const realNow = Date.now;
let aheadMs = 0;
Date.now = () => realNow() + aheadMs;

export default {
  fetch(request, env, context) {
    aheadMs += Number(request.headers.get('Test-Later-Ms') ?? 0);
    return distant.fetch(request, env, context);
  },
} satisfies ExportedHandler<Env>;

// An itty-router application that serves its own routes, and leaves the rest to Roundel.
import { AutoRouter, type IRequest, text } from 'itty-router';
import { createRoundel, type Env } from 'roundel';
import config from './roundel.json';

const edge = createRoundel({ config });
const router = AutoRouter<IRequest, [Env, ExecutionContext]>();

router.get('/hello', () => text('Hello from itty-router\n'));
// This includes the requests for the admin API and the dashboard.
router.all('*', (request, env, context) => edge.fetch(request, env, context));

export default { fetch: router.fetch };
export { Directory, HealthMonitor, PurgeCoordinator, ShardReplica, Telemetry } from 'roundel';

// A hono application that serves its own routes, and leaves the rest to Roundel.
import { Hono } from 'hono';
import { createRoundel, type Env } from 'roundel';
import config from './roundel.json';

const edge = createRoundel({ config });
const app = new Hono<{ Bindings: Env }>();

app.get('/hello', (c) => c.text('Hello from hono\n'));
// This includes the requests for the admin API and the dashboard.
app.all('*', (c) => edge.fetch(c.req.raw, c.env, c.executionCtx));

export default app;
export { Directory, HealthMonitor, PurgeCoordinator, ShardReplica, Telemetry } from 'roundel';

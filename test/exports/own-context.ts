// A Worker that passes a context with only `waitUntil`, and a copy of `env` for each request, as the manual of 0.9.0 allows.
import { createRoundel, type Edge, type Env } from 'roundel';

export { Directory, HealthMonitor, PurgeCoordinator, ShardReplica, Telemetry } from 'roundel';

const rateLimit = { requests: 1, windowSeconds: 3_600 };
const edge: Edge<Pick<ExecutionContext, 'waitUntil'>> = createRoundel({
  config: { routes: [{ id: 'site', rateLimit, respond: { body: 'Shipped' } }] },
});

export default {
  fetch(request, env, context) {
    if (new URL(request.url).pathname === '/settings') {
      const jurisdiction: string | undefined = env.ROUNDEL_JURISDICTION;
      const slices: R2Bucket | undefined = env.ROUNDEL_SLICES;
      return Response.json({ jurisdiction: jurisdiction ?? null, hasSlices: slices !== undefined });
    }
    return edge.fetch(request, { ...env }, { waitUntil: (work) => context.waitUntil(work) });
  },
} satisfies ExportedHandler<Env>;

// A worker.ts with code of your own: a page, a response header and key-value data. Your own pages bypass the routes, and so
// their access rules and rate limits.
import { createKeyValue, createRoundel, type Env } from 'roundel';
import config from './roundel.json';

// Cloudflare looks here for the Durable Object classes that wrangler.toml names.
export { Directory, HealthMonitor, PurgeCoordinator, ShardReplica, Telemetry } from 'roundel';

const edge = createRoundel({ config });

export default {
  async fetch(request, env, context) {
    if (new URL(request.url).pathname === '/visits') return visits(env);
    const response = await edge.fetch(request, env, context);
    const changed = new Response(response.body, response);
    changed.headers.set('X-Own-Worker', 'yes');
    return changed;
  },
} satisfies ExportedHandler<Env>;

async function visits(env: Env): Promise<Response> {
  const site = createKeyValue(env, 'site');
  const count = await site.increment('visits');
  const last = await site.get('last-visit');
  await site.put('last-visit', new Date().toISOString());
  return new Response(`Visit ${count}. The one before: ${last ?? 'none'}.\n`);
}

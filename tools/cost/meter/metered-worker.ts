// The product's Worker with a meter, for `npm run cost -- --measure` and its test. It is never deployed. Time stands
// still until `POST /__meter/run` with { "untilMs", "requests": [{ "atMs", "url", "method"?, "headers"?, "body"? }] }
// lets it pass and sends those requests meanwhile. `POST /__meter/take` returns what was counted since the last time.
// The origins are part of it: "http://origin.test/…" answers by its query ("?maxAge=60&bytes=8000").

import product, * as objects from '../../../worker/index.ts';
import type { Env } from '../../../worker/types/env.ts';
import { hold, takeAccount } from './account.ts';
import { meteredEnv } from './metered-env.ts';
import { metered, objectsDue } from './metered-object.ts';
import { answerOfOrigin } from './origin.ts';
import type { Answers, Run, TimedRequest } from './protocol.ts';
import { BEGINNING_MS, noteActivity, now, passTo, settle, takeOverTime } from './virtual-time.ts';

takeOverTime(hold);
globalThis.fetch = answerOfOrigin as typeof fetch;

export const Directory = metered('Directory', 'DIRECTORY', objects.Directory);
export const HealthMonitor = metered('HealthMonitor', 'HEALTH_MONITOR', objects.HealthMonitor);
export const PurgeCoordinator = metered('PurgeCoordinator', 'PURGE_COORDINATOR', objects.PurgeCoordinator);
export const ShardReplica = metered('ShardReplica', 'SHARD_REPLICA', objects.ShardReplica);
export const Telemetry = metered('Telemetry', 'TELEMETRY', objects.Telemetry);

const CONTROL = '/__meter/';

export default {
  async fetch(request, env, context) {
    const path = new URL(request.url).pathname;
    if (path === `${CONTROL}run`) {
      try {
        return Response.json(await run(await request.json<Run>(), env, context));
      } catch (error) {
        return new Response(error instanceof Error ? error.stack : String(error), { status: 500 });
      }
    }
    if (path === `${CONTROL}take`) return Response.json(takeAccount());
    return product.fetch(request, meteredEnv(env), context);
  },
} satisfies ExportedHandler<Env>;

/** How many answers there were, by status and `Cache-Status`. */
async function run({ untilMs, requests }: Run, env: Env, context: ExecutionContext): Promise<Answers> {
  const due = objectsDue(env);
  const answers: Record<string, number> = {};
  const ask = async ({ url, atMs: _, ...init }: TimedRequest): Promise<void> => {
    const response = await product.fetch(new Request(url, init), meteredEnv(env), context);
    await response.arrayBuffer();
    const cache = (response.headers.get('cache-status') ?? '')
      .replace(/^\w+; */, '')
      .replace(/;? *ttl=\d+/, '');
    const name = `${response.status} ${cache}`.trim();
    answers[name] = (answers[name] ?? 0) + 1;
    noteActivity();
  };
  for (const request of requests) {
    await passTo(BEGINNING_MS + request.atMs, due);
    context.waitUntil(ask(request));
  }
  await settle();
  await passTo(BEGINNING_MS + untilMs, due);
  return { answers, nowMs: now() - BEGINNING_MS };
}

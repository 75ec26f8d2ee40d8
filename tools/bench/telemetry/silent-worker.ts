// The product's Worker with nothing counted and nothing logged: what its telemetry costs is measured against it.
import { edgeOf } from '../../../worker/isolate/compose.ts';
import type { Edge } from '../../../worker/isolate/edge.ts';
import { serve } from '../../../worker/serve.ts';
import type { TelemetryRecorder } from '../../../worker/telemetry/telemetry-recorder.ts';
import type { Env } from '../../../worker/types/env.ts';

export {
  Directory,
  HealthMonitor,
  PurgeCoordinator,
  ShardReplica,
  Telemetry,
} from '../../../worker/index.ts';

const nothing = (): void => {};
const silent = {
  diagnostics: { request: nothing, notCached: nothing, truncated: nothing, tail: { wantsRequests: false } },
  request: nothing,
  recordCacheUse: nothing,
  attempt: nothing,
  measure: nothing,
  event: nothing,
  failure: nothing,
  shardOperation: nothing,
  shardWork: nothing,
  scheduleFlush: nothing,
  flush: async () => {},
  canKeepExplanation: () => false,
  explanation: nothing,
} as unknown as TelemetryRecorder;

let edge: Edge | null = null;

export default {
  fetch(request, env, context) {
    edge ??= { ...edgeOf(env), telemetry: silent, accessLog: { wants: () => false, add: nothing } };
    return serve(request, edge, context);
  },
} satisfies ExportedHandler<Env>;

// A recorder that counts nothing, for requests that are not the site's traffic.
import type { DiagnosticsRecorder } from './diagnostics-recorder.ts';
import type { TelemetryRecorder } from './telemetry-recorder.ts';

const nothing = (): void => {};

/** The types list every public member, so that a new one cannot be missed. */
const SILENT: Record<keyof TelemetryRecorder, unknown> = {
  diagnostics: {
    tail: { wantsRequests: false },
    isEmpty: true,
    request: nothing,
    answer: nothing,
    wait: nothing,
    revalidation: nothing,
    refusal: nothing,
    notCached: nothing,
    truncated: nothing,
    take: () => ({}),
  } satisfies Record<keyof DiagnosticsRecorder, unknown>,
  request: nothing,
  recordCacheUse: nothing,
  attempt: nothing,
  measure: nothing,
  event: nothing,
  askForCheck: nothing,
  shardIncident: nothing,
  recordNoMemory: nothing,
  recordSlice: nothing,
  recordSliceBypass: nothing,
  failure: nothing,
  shardOperation: nothing,
  shardWork: nothing,
  scheduleFlush: nothing,
  flush: async () => {},
  reportInFlight: async () => {},
  canKeepExplanation: () => false,
  explanation: nothing,
};

export const SILENT_TELEMETRY = SILENT as unknown as TelemetryRecorder;

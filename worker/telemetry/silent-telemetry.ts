// A recorder that counts nothing, for requests that are not the site's traffic.
import type { TelemetryRecorder } from './telemetry-recorder.ts';

const nothing = (): void => {};

/** The type lists every public member, so that a new one cannot be missed. */
const SILENT: Record<keyof TelemetryRecorder, unknown> = {
  diagnostics: { request: nothing, notCached: nothing, truncated: nothing, tail: { wantsRequests: false } },
  request: nothing,
  recordCacheUse: nothing,
  attempt: nothing,
  measure: nothing,
  event: nothing,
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

// Telemetry objects that no other test knows, and what isolates send them.
import { env as untypedEnv } from 'cloudflare:workers';
import type { NewEvent } from '../../core/events/event.ts';
import type { CounterKey, TelemetryBatch, TelemetryRpc } from '../../durable-objects/interfaces/telemetry.ts';

const { TELEMETRY } = untypedEnv as unknown as { TELEMETRY: DurableObjectNamespace };

let objects = 0;
export function freshTelemetry() {
  const stub = TELEMETRY.get(TELEMETRY.idFromName(`telemetry-${++objects}`));
  return { stub, telemetry: stub as unknown as TelemetryRpc };
}

/** A full hour. In the past, since the object discards what lies in its future. */
export const NOW_MS = 1_620_000_000_000;
export const NOW_SECOND = NOW_MS / 1000;

export const key = (change: Partial<CounterKey> = {}): CounterKey => ({
  route: 'main',
  pool: 'web',
  backend: 'a',
  status: '200',
  cache: 'none',
  ...change,
});

export function batch(
  sequence: number,
  change: Partial<TelemetryBatch> & { count?: number } = {},
): TelemetryBatch {
  const { count = 1, ...rest } = change;
  return {
    isolate: 'isolate-1',
    sequence,
    requests: [{ ...key(), second: NOW_SECOND, count, durationsMs: [10] }],
    events: [],
    ...rest,
  };
}

export const event = (subject: string, detail: Record<string, unknown> = {}): NewEvent => ({
  at: NOW_MS,
  // As from another release: the object stores and lists what its catalogue lacks.
  type: 'tried' as 'purged',
  subject,
  detail,
});

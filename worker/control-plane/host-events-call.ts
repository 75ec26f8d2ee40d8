// The call by which the process supervisor reports what the Worker cannot observe itself.
import { z } from '@hono/zod-openapi';
import { HOST_EVENT_TYPES, HOST_EVENTS_MAX } from '../../core/status/host-events.ts';
import { askTelemetry } from './call-object.ts';
import { type Operation, operation } from './operation.ts';

/** The latest instant that a `Date` can hold. */
const INSTANT_MAX = 8.64e15;

const hostEventSchema = z.strictObject({
  at: z.int().min(0).max(INSTANT_MAX).describe('Epoch ms.'),
  type: z.enum(HOST_EVENT_TYPES),
  subject: z.string().min(1).max(512),
  detail: z.record(z.string(), z.unknown()).default({}),
});

export const HOST_EVENTS_CALL: Operation = operation({
  method: 'POST',
  path: '/v1/events',
  allowed: [],
  summary: 'Records events of the process supervisor. Repeating an event has no effect.',
  body: { type: 'json', schema: z.strictObject({ events: z.array(hostEventSchema).max(HOST_EVENTS_MAX) }) },
  answers: { 204: { description: 'Stored.' }, 503: { description: 'Not stored yet: repeat the call.' } },
  async handle(call) {
    await askTelemetry(call, 'store the events', (telemetry) => telemetry.recordHostEvents(call.body.events));
    return new Response(null, { status: 204 });
  },
});

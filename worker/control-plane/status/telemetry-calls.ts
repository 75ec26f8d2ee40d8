// Calls for events and counters, which the Telemetry object keeps.

import { z } from '@hono/zod-openapi';
import { detailOf, isTrouble, messageOf, type StoredEvent } from '../../../core/events/event.ts';
import type { Stats } from '../../../durable-objects/interfaces/telemetry.ts';
import { askTelemetry } from '../../api/call-object.ts';
import { asTime, timeForPeople } from '../../api/instants.ts';
import { type Call, json, type Operation, operation } from '../../api/operation.ts';
import { visibleEvents } from '../../api/redaction.ts';
import { hostStateOf } from '../host/host-state.ts';

const PAGE_DEFAULT = 100;
const PAGE_MAX = 1_000;

const eventSchema = z
  .object({
    id: z.int().describe('Negative for an event that comes from memory because storage is unavailable.'),
    at: z.int().describe('Epoch ms.'),
    time: timeForPeople,
    type: z.string(),
    subject: z.string(),
    detail: z.record(z.string(), z.unknown()),
    words: z
      .string()
      .nullable()
      .describe('A clause for people; null where nothing needs to be known or done.'),
    isTrouble: z.boolean().describe('False where things got better, or are as they should be.'),
  })
  .openapi('Event');

const eventsQuery = z.strictObject({
  after: z
    .string()
    .regex(/^[1-9]\d{0,14}$/, 'must be a cursor of an earlier page')
    .optional()
    .openapi({ description: 'The cursor of the previous page.' }),
  limit: z
    .string()
    .regex(/^[1-9]\d{0,3}$/, `must be a whole number from 1 to ${PAGE_MAX}`)
    .transform(Number)
    .refine((limit) => limit <= PAGE_MAX, `must be a whole number from 1 to ${PAGE_MAX}`)
    .optional()
    .openapi({ description: `1–${PAGE_MAX}, default ${PAGE_DEFAULT}.` }),
});

const countsSchema = z
  .object({
    requests: z.number(),
    statuses: z.record(z.string(), z.number()),
    cache: z.record(z.string(), z.number()).describe('By outcome: "hit", "miss" … or "none".'),
  })
  .openapi('Counts');

const quantilesSchema = z
  .object({
    p50Ms: z.number().nullable(),
    p90Ms: z.number().nullable(),
    p95Ms: z.number().nullable(),
    p99Ms: z.number().nullable(),
    maxMs: z.number().nullable(),
  })
  .describe('From samples, at most 5 % off; null if nothing was measured.')
  .openapi('DurationQuantiles');

const figuresSchema = z.object({
  attempts: z.number().describe('Requests to it, retries included.'),
  failed: z.number().describe('Without a response, or with a status from 500 on.'),
  p50Ms: z.number().nullable(),
  p99Ms: z.number().nullable(),
});

const statsQuery = z.strictObject({
  after: z
    .string()
    .regex(/^\d{1,12}$/, 'must be a second of an earlier answer')
    .transform(Number)
    .optional()
    .openapi({ description: 'Epoch s: only `seconds` after it, and the `tens` that go on after it.' }),
});

const statsSchema: z.ZodType<Stats> = z
  .object({
    at: z.int().describe('Epoch ms.'),
    since: z.int().describe('When the totals begin, epoch ms.'),
    totals: countsSchema.extend({
      routes: z.record(z.string(), countsSchema),
      pools: z.record(z.string(), countsSchema.extend({ backends: z.record(z.string(), countsSchema) })),
    }),
    shards: z
      .object({
        operations: z.number().describe('Lookups, reads and writes, each counted once.'),
        objectCalls: z.number().describe('By edges and between members.'),
        rowsWritten: z.number().describe('On all members, including rows of indexes.'),
        objectCallsPerOperation: z.number().nullable(),
        rowsWrittenPerOperation: z.number().nullable(),
      })
      .describe('Operations on shards, and what they cost.'),
    durations: z
      .object({ all: quantilesSchema, pools: z.record(z.string(), quantilesSchema) })
      .describe('Of the last five minutes.'),
    seconds: z
      .array(
        countsSchema.extend({
          second: z.int().describe('Epoch s.'),
          pools: z.record(z.string(), z.number()).describe('Requests by pool.'),
          p50Ms: z.number().nullable(),
          p99Ms: z.number().nullable(),
        }),
      )
      .describe('Seconds of the last five minutes in which something was counted, in order.'),
    tens: z
      .array(
        z.object({
          second: z.int().describe('The first of ten, epoch s.'),
          backends: z.record(z.string(), z.record(z.string(), figuresSchema)).describe('By pool and id.'),
        }),
      )
      .describe('Figures of the backends for the last five minutes, in order.'),
    inFlight: z
      .record(z.string(), z.record(z.string(), z.number()))
      .describe('Requests of all edges that backends are working on now, by pool and id.'),
  })
  .openapi('Stats');

/**
 * The supervisor polls the events, which is all that an idle edge hears. That edge must learn of new alert receivers
 * while the Directory still works, since it sends the alert for a full disk.
 */
function followConfig({ edge, context }: Call<unknown, unknown>, events: readonly StoredEvent[]): void {
  const known = edge.snapshots.peek()?.version ?? Number.POSITIVE_INFINITY;
  if (events.some((event) => event.type === 'config-changed' && detailOf(event).version > known)) {
    context.waitUntil(Promise.resolve(edge.snapshots.current(context)));
  }
}

interface EventsPage {
  readonly events: readonly StoredEvent[];
  readonly cursor: string | null;
  readonly partial?: true;
}

/** The first page includes the supervisor's events that only this edge's memory holds. */
async function eventsPage(
  call: Call<unknown, unknown>,
  after: string | null,
  limit: number,
): Promise<EventsPage> {
  const { held } = hostStateOf(call.edge);
  const inMemory = after === null ? held.mergeWith(null, call.edge.now()).unstored : [];
  if (inMemory.length === 0)
    return askTelemetry(call, 'read the events', (telemetry) => telemetry.events(after, limit));
  return askTelemetry(call, 'read the events', async (telemetry): Promise<EventsPage> => {
    // The cursor needs one stored event on the page.
    const unstored = held
      .mergeWith(await telemetry.incidents(), call.edge.now())
      .unstored.slice(0, limit - 1);
    const { events, cursor } = await telemetry.events(null, limit - unstored.length);
    return { events: [...unstored, ...events], cursor };
  }).catch(() => ({ events: inMemory.slice(0, limit), cursor: null, partial: true }));
}

export const TELEMETRY_CALLS: readonly Operation[] = [
  operation({
    method: 'GET',
    path: '/v1/events',
    allowed: ['read'],
    summary: 'Events, newest first, in pages.',
    query: eventsQuery,
    answers: {
      200: {
        description: 'One page. Its cursor is null on the last.',
        schema: z.object({
          events: z.array(eventSchema),
          cursor: z.string().nullable(),
          partial: z.literal(true).optional().describe('The stored events are unavailable.'),
        }),
      },
    },
    async handle(call) {
      const { after, limit } = call.query;
      const { events, ...page } = await eventsPage(call, after ?? null, limit ?? PAGE_DEFAULT);
      followConfig(call, events);
      // Events are stored in the order in which they arrive, which differs a little from the order in which they
      // happened.
      const byTime = visibleEvents(call, events).toSorted((a, b) => b.at - a.at || b.id - a.id);
      return json({
        events: byTime.map((event) => {
          const { id, at, ...rest } = event;
          const words = messageOf(event);
          return {
            id,
            at,
            time: asTime(at),
            ...rest,
            words,
            isTrouble: words !== null && isTrouble(event.type),
          };
        }),
        ...page,
      });
    },
  }),

  operation({
    method: 'GET',
    path: '/v1/stats',
    allowed: ['read'],
    summary: 'Counters, quantiles and one point a second for five minutes. Complete after 4 s.',
    query: statsQuery,
    answers: { 200: { description: 'Counted since the state was created.', schema: statsSchema } },
    async handle(call) {
      return json(
        await askTelemetry(call, 'read the counters', async (telemetry) => {
          await call.edge.telemetry.handOver();
          return telemetry.stats(call.edge.now(), call.query.after);
        }),
      );
    },
  }),
];

// Schemas and types of the admin API's responses with data from the Telemetry object, which collects it from all
// isolates: events, traffic statistics, and the most requested URLs and cache tags.
import * as z from 'zod';
import { type Infer, readableTime } from './common.ts';
import {
  endpointSchema,
  notCachedCountsSchema,
  notCachedReportSchema,
  requestLineSchema,
} from './diagnostics.ts';

const eventSchema = z
  .object({
    id: z.int().describe('Negative for an event that comes from memory because storage is unavailable.'),
    at: z.int().describe('Epoch ms.'),
    time: readableTime,
    type: z.string().describe('A type from the event catalogue, or from another release.'),
    subject: z.string(),
    detail: z.record(z.string(), z.unknown()),
    words: z.string().nullable().describe('Human-readable message; null for routine events.'),
    isTrouble: z.boolean().describe('False for recoveries and normal operation.'),
  })
  .meta({ id: 'Event' });

export const eventsPageSchema = z.object({
  events: z.array(eventSchema),
  cursor: z.string().nullable(),
  partial: z.literal(true).optional().describe('The stored events are unavailable.'),
  request: requestLineSchema
    .optional()
    .describe('With `requestId`: that request, while it is among the latest failures.'),
});

const countsSchema = z
  .object({
    requests: z.number(),
    statuses: z.record(z.string(), z.number()),
    cache: z.record(z.string(), z.number()).describe('By outcome: "hit", "miss" … or "none".'),
    truncated: z
      .number()
      .optional()
      .describe('Failed requests with a status below 500: their body broke off.'),
    notCached: z
      .record(z.string(), z.number())
      .optional()
      .describe('The part of each outcome in `cache` that has a reason why it is not cached. Not for pools.'),
  })
  .meta({ id: 'Counts' });

const quantilesSchema = z
  .object({
    p50Ms: z.number().nullable(),
    p90Ms: z.number().nullable(),
    p95Ms: z.number().nullable(),
    p99Ms: z.number().nullable(),
    maxMs: z.number().nullable(),
  })
  .describe('Sampled, accurate to 5 %; null if nothing was measured.')
  .meta({ id: 'DurationQuantiles' });

const backendTrafficSchema = z.object({
  attempts: z.number().describe('Requests to the backend, including retries.'),
  failed: z.number().describe('Requests with no response, a 5xx response or a truncated body.'),
  notFound: z.number().optional().describe('Its 404 responses to clients; missing if there are none.'),
  notFoundAttempts: z
    .number()
    .optional()
    .describe('The attempts that it answered with 404; missing if there are none.'),
  meanMs: z.number().optional(),
  p50Ms: z.number().nullable(),
  p99Ms: z.number().nullable(),
});

export const statsSchema = z
  .object({
    at: z.int().describe('Epoch ms.'),
    since: z.int().describe('When counting began, epoch ms.'),
    totals: countsSchema.extend({
      routes: z.record(z.string(), countsSchema),
      pools: z.record(z.string(), countsSchema.extend({ backends: z.record(z.string(), countsSchema) })),
    }),
    shards: z
      .object({
        operations: z.number().describe('Lookups, reads and writes, each counted once.'),
        objectCalls: z.number().describe('From isolates and between replicas.'),
        rowsWritten: z.number().describe('On all replicas, including index rows.'),
        objectCallsPerOperation: z.number().nullable(),
        rowsWrittenPerOperation: z.number().nullable(),
      })
      .describe('Operations on shards, and what they cost.'),
    durations: z
      .object({ all: quantilesSchema, pools: z.record(z.string(), quantilesSchema) })
      .describe('Over the last five minutes.'),
    seconds: z
      .array(
        countsSchema.extend({
          second: z.int().describe('Epoch s.'),
          pools: z.record(z.string(), z.number()).describe('Requests by pool.'),
          p50Ms: z.number().nullable(),
          p99Ms: z.number().nullable(),
          minute: z
            .object({ p50Ms: z.number().nullable(), p99Ms: z.number().nullable() })
            .optional()
            .describe('Percentiles of all requests in the minute that ends with this second.'),
        }),
      )
      .describe('Per-second counts for the last five minutes, in order. Idle seconds are omitted.'),
    tens: z
      .array(
        z.object({
          second: z.int().describe('Start of the ten-second interval, epoch s.'),
          backends: z
            .record(z.string(), z.record(z.string(), backendTrafficSchema))
            .describe('By pool and id.'),
        }),
      )
      .describe('Backend statistics for the last five minutes, in order.'),
    backends: z
      .record(z.string(), z.record(z.string(), backendTrafficSchema))
      .optional()
      .describe('The same for those five minutes as a whole, by pool and id.'),
    inFlight: z
      .record(z.string(), z.record(z.string(), z.number()))
      .describe('Requests in flight from all isolates, by pool and backend id.'),
    failing: z
      .array(
        z.object({
          route: z.string(),
          url: z.string().nullable().describe('Null for the route as a whole.'),
          endpoint: endpointSchema,
          requests: z.int(),
          failed: z.int(),
          since: z.int().describe('When the failures and these counts began, epoch ms.'),
        }),
      )
      .optional()
      .describe('Up to three URLs or routes that keep failing, the most failures first.'),
  })
  .meta({ id: 'Stats' });

const demandSchema = z.object({
  requests: z.int().describe('Requests on routes with a cache, except methods that are never cached.'),
  hits: z.int().describe('Those served from the cache.'),
  missedMax: z.int().describe('Upper bound of the undercount. 0 unless there are very many distinct names.'),
});

export const cacheUseSchema = z
  .object({
    since: z.int().nullable().describe('When counting began, epoch ms; null if nothing was counted.'),
    urls: z
      .array(
        demandSchema.extend({
          url: z
            .string()
            .describe(
              'As in the cache key, without query values other than those that `accessLog.query` lists.',
            ),
          notCached: notCachedCountsSchema.optional(),
        }),
      )
      .describe('The most requested first.'),
    tags: z.array(demandSchema.extend({ tag: z.string() })).describe('The same for cache tags.'),
    notCached: notCachedReportSchema
      .optional()
      .describe('Why responses were not cached in the last 30 minutes; the most requests first.'),
  })
  .meta({ id: 'CacheUse' });

export type ApiEvent = Infer<typeof eventSchema>;
export type EventsPage = Infer<typeof eventsPageSchema>;
export type Counts = Infer<typeof countsSchema>;
export type DurationQuantiles = Infer<typeof quantilesSchema>;
export type BackendTraffic = Infer<typeof backendTrafficSchema>;
export type Stats = Infer<typeof statsSchema>;
export type StatsSecond = Stats['seconds'][number];
export type StatsTenSeconds = Stats['tens'][number];
export type Demand = Infer<typeof demandSchema>;
export type CacheUse = Infer<typeof cacheUseSchema>;

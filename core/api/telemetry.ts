// Responses from the Telemetry object: events, counters, and the most requested URLs and tags.
import * as z from 'zod';
import { type Infer, timeForPeople } from './common.ts';

const eventSchema = z
  .object({
    id: z.int().describe('Negative for an event that comes from memory because storage is unavailable.'),
    at: z.int().describe('Epoch ms.'),
    time: timeForPeople,
    type: z.string().describe('Of the catalogue, or of another release.'),
    subject: z.string(),
    detail: z.record(z.string(), z.unknown()),
    words: z
      .string()
      .nullable()
      .describe('A clause for people; null where nothing needs to be known or done.'),
    isTrouble: z.boolean().describe('False where things got better, or are as they should be.'),
  })
  .meta({ id: 'Event' });

export const eventsPageSchema = z.object({
  events: z.array(eventSchema),
  cursor: z.string().nullable(),
  partial: z.literal(true).optional().describe('The stored events are unavailable.'),
});

const countsSchema = z
  .object({
    requests: z.number(),
    statuses: z.record(z.string(), z.number()),
    cache: z.record(z.string(), z.number()).describe('By outcome: "hit", "miss" … or "none".'),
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
  .describe('From samples, at most 5 % off; null if nothing was measured.')
  .meta({ id: 'DurationQuantiles' });

const figuresSchema = z.object({
  attempts: z.number().describe('Requests to it, retries included.'),
  failed: z.number().describe('Without a response, or with a status from 500 on.'),
  p50Ms: z.number().nullable(),
  p99Ms: z.number().nullable(),
});

export const statsSchema = z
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
  .meta({ id: 'Stats' });

const demandSchema = z.object({
  requests: z.int().describe('On routes with a cache, but for methods that are never cached.'),
  hits: z.int().describe('Those that the cache answered.'),
  missedMax: z
    .int()
    .describe('At most so many requests more may have come. 0 unless there are very many different names.'),
});

export const cacheUseSchema = z
  .object({
    since: z
      .int()
      .nullable()
      .describe('When the first of it was counted, epoch ms; null if there is nothing.'),
    urls: z
      .array(
        demandSchema.extend({
          url: z
            .string()
            .describe(
              'As in the key of the cache, without values of the query, but for those that `accessLog.query` names.',
            ),
        }),
      )
      .describe('The most requested first.'),
    tags: z
      .array(demandSchema.extend({ tag: z.string() }))
      .describe('Tags of the responses, in the same way.'),
  })
  .meta({ id: 'CacheUse' });

export type ApiEvent = Infer<typeof eventSchema>;
export type EventsPage = Infer<typeof eventsPageSchema>;
export type Counts = Infer<typeof countsSchema>;
export type DurationQuantiles = Infer<typeof quantilesSchema>;
export type BackendFigures = Infer<typeof figuresSchema>;
export type Stats = Infer<typeof statsSchema>;
export type StatsSecond = Stats['seconds'][number];
export type StatsTen = Stats['tens'][number];
export type Demand = Infer<typeof demandSchema>;
export type CacheUse = Infer<typeof cacheUseSchema>;

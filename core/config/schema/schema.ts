// The schema of the configuration document. It validates documents, and its types, its JSON Schema and the tables of
// docs/configuration.md are derived from it (npm run docs). Rules between several fields are in cross-field.ts.
import * as z from 'zod';
import { affinitySchema } from './affinity-schema.ts';
import {
  circuitBreakerSchema,
  hedgeSchema,
  queueSchema,
  retryBudgetSchema,
  retrySchema,
  timeoutsSchema,
} from './attempts-schema.ts';
import { backupSchema } from './backup-schema.ts';
import { checkedString } from './checked-string.ts';
import * as rules from './field-rules.ts';
import { healthSchema } from './health-schema.ts';
import { backendId, poolName, regionName } from './names.ts';
import { originUrlProblem } from './origin-url.ts';
import { outlierSchema } from './outlier-schema.ts';
import { redisSchema } from './redis-schema.ts';
import { refusalsSchema } from './refusals-schema.ts';
import { PLACES_TEXT, REGIONS } from './regions.ts';
import { type JsonSchema, ROUTE_DEFAULTS_DESCRIPTION, writtenRouteSchemas } from './route-json-schema.ts';
import { routeSchema } from './route-schema.ts';
import { slowStartSchema, strategySchema } from './strategy-schema.ts';
import { accessLogSchema, alertsSchema } from './telemetry-schema.ts';

export const BACKEND_STATES = ['active', 'draining', 'disabled'] as const;
export const backendSchema = z.strictObject({
  id: backendId.describe(
    'Name by which hashing, health and statistics know the backend. Keep it when the URL changes.',
  ),
  url: checkedString(
    originUrlProblem,
    'HTTP or HTTPS URL of the backend. It may have a base path, but no user name or password.',
  ),
  binding: z
    .string()
    .regex(/^[A-Za-z_$][\w$-]{0,127}$/, 'must be the name of a binding, such as "SHOP"')
    .optional()
    .describe(
      'Name of a service binding or Workers VPC service of the Worker. Requests and probes go through it, never over the network; `url` only gives their scheme, host and base path.',
    ),
  weight: z
    .number()
    .min(0)
    .max(1000)
    .default(1)
    .describe(
      'Share of the traffic relative to the other backends. 0 = no traffic. `round-robin` (the default), `random` and `first-available` ignore other weights.',
    ),
  state: z
    .enum(BACKEND_STATES)
    .default('active')
    .describe(
      '`active`: in use. `draining`: only clients that an affinity cookie binds to it. `disabled`: no traffic.',
    ),
  hostHeader: checkedString(
    rules.hostProblem,
    '`Host` header of requests to the backend. Default: the host of `url`.',
  ).optional(),
  priority: z
    .int()
    .min(0)
    .default(0)
    .describe(
      'The backends with the lowest number are the first tier of the pool. The next tier is used when too few backends of the first one are healthy: see `overprovisioning`.',
    ),
  region: regionName
    .optional()
    .describe(
      'Place of the backend, for `preferRegion`: a region such as `weur`, a continent such as `EU`, or a name of your own that an edge has as its `ROUNDEL_REGION`.',
    ),
  maxInFlight: z
    .int()
    .min(0)
    .max(1_000_000)
    .default(0)
    .describe(
      'Most requests in flight from one edge to the backend. At the limit, other backends are used. 0 = no limit.',
    ),
  refuses: z
    .boolean()
    .default(true)
    .describe(
      'For pools with `refusals`: false for a backend that takes every request, however much it has to do. It does not get the requests that others refuse.',
    ),
});

export const poolSchema = z.strictObject({
  backends: z.array(backendSchema).max(5_000).default([]),
  strategy: strategySchema.prefault({}),
  overprovisioning: z
    .number()
    .min(1)
    .max(10)
    .default(1.4)
    .describe(
      'A tier keeps all traffic while its healthy share (by weight) times this number is at least 1. Below that, the next tiers take the rest. 1.4 = from about 71 % healthy.',
    ),
  preferRegion: z
    .boolean()
    .default(false)
    .describe(
      'Among backends of one priority, prefer those nearest to the client. Cloudflare tells where the client is; elsewhere `ROUNDEL_REGION` counts. If neither is known, regions have no effect.',
    ),
  slowStart: slowStartSchema.prefault({}),
  affinity: affinitySchema.prefault({}),
  passHost: z
    .boolean()
    .default(false)
    .describe(
      'Send the client\'s `Host` to the backends, which applications that serve several domains need. Backends with a `hostHeader` get that instead. Health checks have no client and send the host of the URL, unless `health.headers` sets another. On Cloudflare this reaches hosts that are not proxied ("DNS only"); others only if both names are in the Worker\'s zone.',
    ),
  translateRedirects: z
    .boolean()
    .default(true)
    .describe(
      "If a response names the backend's own address, replace it by the one that the client asked for: in `Location`, `Content-Location`, `Refresh`, and the domains and paths of cookies. Addresses of other hosts stay.",
    ),
  fallbackPool: poolName
    .optional()
    .describe(
      'Pool that takes the requests while this one has no healthy backend with room. It may have a fallback pool too.',
    ),
  timeouts: timeoutsSchema.prefault({}),
  retry: retrySchema.prefault({}),
  retryBudget: retryBudgetSchema.prefault({}),
  hedge: hedgeSchema.prefault({}),
  queue: queueSchema.prefault({}),
  refusals: refusalsSchema.prefault({}),
  circuitBreaker: circuitBreakerSchema.prefault({}),
  health: healthSchema
    .optional()
    .describe('How the backends are probed. Without `health` they are not probed.'),
  outlier: outlierSchema
    .prefault({})
    .describe(
      "When an edge stops using a backend for a while because clients' requests to it fail. On by default.",
    ),
  panic: z
    .strictObject({
      threshold: z
        .number()
        .min(0)
        .max(1)
        .default(0.5)
        .describe(
          'If the healthy share of the backends is smaller than this, unhealthy ones are tried too, after the healthy ones. 0 = never.',
        ),
    })
    .prefault({}),
});

const shardCount = z.int().min(1).max(256);
const shardReplicas = z.literal([1, 3, 5]);

export const cacheShardsSchema = z.strictObject({
  count: shardCount
    .optional()
    .describe('Number of replica groups that store cached responses. Default: `shards.count`.'),
  replicas: shardReplicas
    .optional()
    .describe(
      'Members of each of these groups. Default: `shards.replicas`. 1 costs least and suits a small site: while that ' +
        'member cannot be reached, requests go to the origin and purges wait.',
    ),
  region: z
    .enum(REGIONS)
    .optional()
    .describe(
      'Region of the first replica, best near the origin. Default: the first of `shards.regions`. Further replicas are ' +
        'in the other regions of that list.',
    ),
  warmSeconds: z
    .int()
    .min(0)
    .max(86_400)
    .optional()
    .describe(
      'When these groups change, responses move to the new, empty ones in 16 steps over this time, which spreads the load ' +
        'on the origin. Default: a second for every ten stored responses, at most 3,600.',
    ),
});

export const shardsSchema = z
  .strictObject({
    count: shardCount
      .default(1)
      .describe(
        'Number of replica groups that store key-value data. One group handles about 1,000 calls a second, and each group costs money while it is in use.',
      ),
    countMax: shardCount
      .optional()
      .describe(
        'Turns on automatic growth: `count` doubles, up to this number, when a group is 60 % full of pairs that are never evicted.',
      ),
    replicas: shardReplicas
      .default(3)
      .describe('Members of each group. Data is safe while a majority of them keeps its storage.'),
    regions: z
      .array(z.enum(REGIONS))
      .min(1)
      .max(5)
      .default(['enam', 'wnam', 'weur'])
      .describe(
        `One region for each replica. The primary is in the first. With \`ROUNDEL_HOME\`, the default is that region and two near it. ${PLACES_TEXT}`,
      ),
    cache: cacheShardsSchema
      .optional()
      .describe(
        'The groups that store cached responses. In states created by version 0.1.0 the groups above store them, until the first change.',
      ),
  })
  .describe(
    'Where data is stored. Changing a field [changes the shards](resharding.md) while they serve. A document that leaves fields out keeps what the state has; the defaults are for new states.',
  );

export const stalenessSchema = z.strictObject({
  boundMs: z
    .int()
    .min(1_000)
    .max(60_000)
    .default(5_000)
    .describe(
      'Greatest age in milliseconds of the data that `bounded` and `session` reads return, including copies in the memory of isolates. A lower value takes effect once everything read under the old one has expired.',
    ),
  configMs: z.int().min(2_000).max(60_000).default(2_000).meta({
    description:
      'Greatest age in milliseconds of the configuration and the health verdicts by which requests are routed. A higher value spares idle isolates a round trip to the Directory, but new passwords, denials, routes and verdicts can take that long to apply. So can a lower value of this field.',
  }),
});

/**
 * An object may store 10 GB. That must also hold SQLite's overhead, the log, unused chunks and, in states of version
 * 0.1.0, key-value data.
 */
const cacheSizeSchema = z.strictObject({
  shardBytesMax: z
    .int()
    .min(1_048_576)
    .max(4_294_967_296)
    .default(2_147_483_648)
    .describe(
      'Bytes of cached responses that each shard stores, in each of its replicas. Beyond it responses are evicted. A change takes effect with the next request to the shard.',
    ),
});

/** An isolate has 128 MiB in all. */
export const l1Schema = z.strictObject({
  bytesMax: z
    .int()
    .min(0)
    .max(100_663_296)
    .default(33_554_432)
    .describe(
      'Bytes of memory that each isolate uses for cached responses. They stay there no longer than `staleness.boundMs`. 0 = none.',
    ),
});

/** Of the document after `routeDefaults` was merged into its routes. */
export const configSchema = z.strictObject({
  pools: z.record(poolName, poolSchema).default({}),
  routes: z
    .array(routeSchema)
    .max(10_000)
    .default([])
    .describe('The first route that matches a request is used.'),
  shards: shardsSchema.prefault({}),
  staleness: stalenessSchema.prefault({}),
  cache: cacheSizeSchema.prefault({}),
  l1: l1Schema.prefault({}),
  accessLog: accessLogSchema.prefault({}),
  alerts: alertsSchema.default([]),
  backup: backupSchema.optional(),
  redis: redisSchema.optional(),
});

export type MergedDocument = z.input<typeof configSchema>;
type RouteFields = Omit<z.input<typeof routeSchema>, 'id'>;
/** Any field of an object, at any depth, may be missing or `Removal`. */
type Layer<T, Removal> = T extends readonly unknown[]
  ? T
  : { [K in keyof T]?: Layer<T[K], Removal> | Removal };
/** The document as the user wrote it, without built-in defaults. */
export type ConfigDocument = Omit<MergedDocument, 'routes'> & {
  routeDefaults?: Layer<RouteFields, never> | undefined;
  routes?: ({ id: string } & Layer<RouteFields, null>)[] | undefined;
};
export type PoolDocument = z.input<typeof poolSchema>;
export type BackendDocument = z.input<typeof backendSchema>;
/** The validated document with every default filled in. */
export type Config = z.output<typeof configSchema>;
export type Pool = Config['pools'][string];
export type Backend = Pool['backends'][number];
export type BackendState = Backend['state'];
export type Strategy = Pool['strategy'];
export type { HealthCheck } from './health-schema.ts';
export type Route = Config['routes'][number];
export type ShardsConfig = Config['shards'];

/** JSON Schema (draft 2020-12) for the reference: it describes the fields of a route once, as an effective route has them. */
export function configJsonSchema(): Record<string, unknown> {
  const schema = z.toJSONSchema(configSchema, { io: 'input' });
  const routeDefaults = { type: 'object', description: ROUTE_DEFAULTS_DESCRIPTION };
  return { ...schema, properties: { ...schema.properties, routeDefaults } };
}

/** JSON Schema (draft 2020-12) of the document as users send it. */
export function documentJsonSchema(): JsonSchema {
  const schema = z.toJSONSchema(configSchema, { io: 'input' });
  const { route, defaults } = writtenRouteSchemas();
  const routes = { ...(schema.properties?.routes as JsonSchema), items: route };
  return { ...schema, properties: { ...schema.properties, routes, routeDefaults: defaults } };
}

// The call that tells whether all is well, and what to do if not. It asks every object once; core/status turns the
// answers into sentences.

import { z } from '@hono/zod-openapi';
import { judge } from '../../../core/status/judge.ts';
import type { Answer, Known } from '../../../core/status/known.ts';
import { callObject } from '../../api/call-object.ts';
import { asTime, timeForPeople } from '../../api/instants.ts';
import { type Call, json, type Operation, operation } from '../../api/operation.ts';
import { Problem } from '../../api/problem.ts';
import { visibleEvents } from '../../api/redaction.ts';
import { prefixOf } from '../../isolate/control-prefix.ts';
import { hostStateOf } from '../host/host-state.ts';
import { healthOf } from './health-call.ts';
import { shardsOf } from './shards-call.ts';

/** A person waits for the answer. An object that takes longer is itself a problem. */
const ANSWER_MS = 4_000;
const EVENTS = 500;
const PURGES = 5;

const ratio = z.number().nullable();

const statusSchema = z
  .object({
    ok: z.boolean().describe('True if no problem is an error.'),
    summary: z.string().describe('One sentence.'),
    problems: z
      .array(
        z.object({
          severity: z.enum(['error', 'warning']),
          subject: z.string().describe('`POOL/BACKEND`, `POOL`, `shard-N`, `config` …'),
          since: z.int().nullable().describe('Epoch ms; null if unknown.'),
          sinceTime: timeForPeople.nullable(),
          what: z.string().describe('What is wrong, and why.'),
          todo: z.string().describe('The next step. Commands expect the token in `$TOKEN`.'),
          event: z.int().nullable().describe('Id of the event that reported it.'),
        }),
      )
      .describe('At most 100: errors first, and causes before their consequences.'),
    traffic: z
      .object({
        requestsPerSecond: z.number(),
        errorRatio: ratio.describe('Share of requests with a status from 500 on.'),
        hitRatio: ratio.describe('Share of hits among requests that asked the cache.'),
        p50Ms: z.number().nullable().describe('Of the last five minutes.'),
        p99Ms: z.number().nullable(),
      })
      .nullable()
      .describe('Of the last minute. Here and below, null means that the object did not answer.'),
    pools: z
      .record(
        z.string(),
        z.object({
          backends: z.int(),
          usable: z.int().describe('Active, and neither unhealthy nor ejected.'),
        }),
      )
      .nullable(),
    shards: z.object({ total: z.int(), working: z.int().describe('Those that take writes.') }).nullable(),
    config: z
      .object({ version: z.int(), createdAt: z.int().describe('Epoch ms.'), createdBy: z.string() })
      .nullable(),
  })
  .openapi('Status');

export const STATUS_CALL: Operation = operation({
  method: 'GET',
  path: '/v1/status',
  allowed: ['read'],
  summary: 'Is all well, and if not, what is wrong and what to do?',
  answers: {
    200: {
      description: 'Always. An object that does not answer is one of the problems.',
      schema: statusSchema,
    },
  },
  async handle(call) {
    const { origin } = new URL(call.request.url);
    const status = judge(await gather(call), `${origin}${prefixOf(call.edge.env)}`);
    const problems = status.problems.map((problem) => {
      const { since } = problem;
      return { ...problem, sinceTime: since === null ? null : asTime(since) };
    });
    return json({ ...status, problems });
  },
});

async function gather(call: Call<unknown, unknown>): Promise<Known> {
  const { edge } = call;
  const [version, pools, shards, purges, [stats, events, incidents]] = await Promise.all([
    answer('read the configuration', async () => {
      const { version, createdAt, createdBy } = await edge.directory().current();
      return { version, createdAt, createdBy };
    }),
    answer('read the health', () => healthOf(call)),
    answer('ask the shards', () => shardsOf(call)),
    answer('ask for purges', () => edge.purgeCoordinator().waiting(PURGES)),
    telemetryOf(call),
  ]);
  return {
    nowMs: edge.now(),
    version,
    pools,
    shards,
    purges,
    stats,
    events,
    incidents,
  };
}

async function telemetryOf(
  call: Call<unknown, unknown>,
): Promise<[Known['stats'], Known['events'], Known['incidents']]> {
  const { edge } = call;
  // Includes what this edge has counted just now.
  await answer('hand over the counters', () => edge.telemetry.handOver());
  return Promise.all([
    answer('read the counters', () => edge.telemetryObject().stats(edge.now())),
    answer('read the events', async () =>
      visibleEvents(call, (await edge.telemetryObject().events(null, EVENTS)).events),
    ),
    incidentsOf(call),
  ]);
}

async function incidentsOf(call: Call<unknown, unknown>): Promise<Known['incidents']> {
  const { edge } = call;
  const stored = await answer('read the incidents', () => edge.telemetryObject().incidents());
  const { active } = hostStateOf(edge).held.mergeWith(
    stored.type === 'known' ? stored.value : null,
    edge.now(),
  );
  return active.flatMap((incident) =>
    visibleEvents(call, [incident.event]).map((event) => ({ ...incident, event })),
  );
}

async function answer<T>(action: string, ask: () => Promise<T>): Promise<Answer<T>> {
  try {
    return { type: 'known', value: await callObject('internal', action, ANSWER_MS, ask) };
  } catch (error) {
    if (error instanceof Problem) return { type: 'silent', why: error.message };
    throw error;
  }
}

// What the edge tells others of its work: the access log, and alerts to a URL.
import * as z from 'zod';
import { checkedString } from './checked-string.ts';
import * as rules from './field-rules.ts';

const name = z.string().min(1).max(256);

export const accessLogSchema = z
  .strictObject({
    sampleRatio: z
      .number()
      .min(0)
      .max(1)
      .default(0)
      .describe(
        'Share of the requests that is logged, chosen at random. Above 0, up to ten failed requests a second of each route and status are logged in any case.',
      ),
    query: z
      .array(name)
      .max(100)
      .default([])
      .describe(
        'Query parameters that are logged with their values; `*` for all. Of others only the name is. The list of top URLs shows the same.',
      ),
    headers: z
      .array(name)
      .max(100)
      .default([])
      .describe(
        'Request headers that are logged. Patterns with `*` skip `Authorization`, `Proxy-Authorization`, `Cookie`, `Fastly-Key` and `Roundel-Explain`, which are logged only by name.',
      ),
  })
  .describe('One JSON object for each request, in the log of the Worker.');

const headerNames = checkedString(rules.requestHeaderNameProblem, 'Header name.');

export const alertsSchema = z
  .array(
    z.strictObject({
      url: z
        .url({ protocol: /^https?$/, error: 'must be an http or https URL' })
        .max(2_048)
        .describe('Receives a POST with JSON, whose `text` is a sentence, as chats expect it.'),
      events: z
        .array(name)
        .max(100)
        .default([])
        .describe('Event types; an unknown one gets a warning. Default: all actionable events.'),
      minSeverity: z.enum(['warning', 'error']).default('warning').describe('`error`: only the severe ones.'),
      headers: z
        .record(headerNames, checkedString(rules.headerValueProblem, 'Header value.'))
        .default({})
        .describe('Sent along, for instance `Authorization`.'),
    }),
  )
  .max(10)
  .describe('Who is told of troubles: once when each begins, and once when it is over.');

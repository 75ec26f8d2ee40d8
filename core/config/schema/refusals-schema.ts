// How backends say that they have enough to do.
import * as z from 'zod';
import { checkedString } from './checked-string.ts';
import * as rules from './field-rules.ts';

export const refusalsSchema = z
  .strictObject({
    statuses: z
      .array(z.int().min(400).max(599))
      .max(32)
      .default([])
      .describe(
        'Statuses by which a backend refuses a request that it has not begun, such as 529. Empty = no status means that.',
      ),
    field: checkedString(rules.headerNameInRequestProblem, 'Name of a header.')
      .nullable()
      .default(null)
      .describe(
        'Only responses with this header are refusals. Needed if the application sends these statuses too.',
      ),
    othersMax: z
      .int()
      .min(0)
      .max(10)
      .default(3)
      .describe('Most other backends that are asked at once after a refusal.'),
    pausesMax: z
      .int()
      .min(0)
      .max(5)
      .default(3)
      .describe(
        'Most pauses, if these refuse too. After each, the pool is asked anew. The first pause takes about as long as one request, and each further one twice as long. Then the client gets 503 `overloaded`.',
      ),
  })
  .describe(
    'For backends that refuse requests when they have enough to do: the request goes to another at once, and the refusal does not count as a failure.',
  );

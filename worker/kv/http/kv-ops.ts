// The operations of a batch: as a client sends them, as commands of the shards, and their results.
import { z } from '@hono/zod-openapi';
import type { BatchResult } from '../../../core/api/kv.ts';
import { parseEntityTagList } from '../../../core/http/etag.ts';
import type { Condition } from '../../../core/replication/state/commands.ts';
import { fenceOf } from '../../../core/replication/state/fence.ts';
import { kvEntryKey } from '../../../core/sharding/entry-key.ts';
import { valueText } from '../../../core/value-text.ts';
import type { BatchOutcome } from '../../../durable-objects/interfaces/shard-replica.ts';
import { Problem, statusOf } from '../../api/problem.ts';
import type { ShardFailure } from '../../shards/shard-call.ts';
import type { KvOp } from '../../shards/shard-kv-calls.ts';
import type { KvAddress } from '../store/kv-address.ts';
import { failureProblem, metaText, writtenOf } from '../store/kv-answers.ts';
import { atMostOneLifetime, lifetime, newLifetime, oneLifetime, ttlMsOf } from './kv-lifetime.ts';
import { conditionOf, kvKey, tagList } from './kv-request.ts';

export const OPS_MAX = 100;
const wellFormed = z.string().refine((text) => text.isWellFormed(), 'must be well-formed Unicode');

const ifMatch = z
  .string()
  .transform((text, context) => {
    const tags = parseEntityTagList(text);
    if (tags !== null) return conditionOf(tags);
    context.addIssue({ code: 'custom', message: 'must be "*" or a list of entity tags in quotes' });
    return z.NEVER;
  })
  .optional()
  .openapi({ type: 'string', description: 'Like the header field If-Match.' });

const base64 = z
  .string()
  .regex(/^(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?$/, 'must be base64 (RFC 4648 §4)');

const put = z
  .strictObject({
    op: z.literal('put'),
    key: kvKey,
    value: wellFormed.optional(),
    valueBase64: base64.optional(),
    ifMatch,
    ...lifetime,
    hold: z.boolean().default(false).describe('The pair is not evicted before its lifetime ends.'),
    tags: tagList.default([]),
  })
  .superRefine(atMostOneLifetime)
  .superRefine(({ value, valueBase64 }, context) => {
    if ((value === undefined) !== (valueBase64 === undefined)) return;
    const message = 'give exactly one of "value" and "valueBase64"';
    context.addIssue({ code: 'custom', message, path: ['value'] });
  });

export const batchSchema = z
  .strictObject({
    atomic: z
      .boolean()
      .default(false)
      .describe(
        'All operations take effect, or none does. Writes only, each of another key, all in one shard.',
      ),
    ops: z
      .array(
        z.discriminatedUnion('op', [
          z.strictObject({ op: z.literal('get'), key: kvKey }),
          put,
          z.strictObject({ op: z.literal('delete'), key: kvKey, ifMatch }),
          z
            .strictObject({ op: z.literal('touch'), key: kvKey, ifMatch, ...newLifetime })
            .superRefine(oneLifetime),
          z
            .strictObject({
              op: z.literal('increment'),
              key: kvKey,
              by: z.int().default(1),
              ifMatch,
              ...lifetime,
              tags: tagList.default([]),
            })
            .superRefine(atMostOneLifetime)
            .openapi({ description: 'Lifetime and tags are for a pair that this operation creates.' }),
        ]),
      )
      .max(OPS_MAX),
  })
  .openapi('Batch');

export type Op = z.infer<typeof batchSchema>['ops'][number];
type KvWrite = Extract<KvOp, { type: 'write' }>;

export type Result = BatchResult;

export function kvOpOf(namespace: string, op: Op, ids: Pick<KvWrite, 'reqId' | 'aloneId'>): KvOp {
  const key = kvEntryKey(namespace, op.key);
  const condition: Condition | null = 'ifMatch' in op ? (op.ifMatch ?? null) : null;
  switch (op.op) {
    case 'get':
      return { type: 'read', key };
    case 'delete':
      return { type: 'write', ...ids, command: { type: 'delete', key, condition } };
    case 'touch':
      return {
        type: 'write',
        ...ids,
        command: { type: 'touch', key, condition, ttlMs: ttlMsOf(op) },
      };
    case 'increment': {
      const { by, tags } = op;
      const meta = metaText(TEXT);
      const command = { type: 'increment', key, by, condition, meta, ttlMs: ttlMsOf(op), tags } as const;
      return { type: 'write', ...ids, command };
    }
    case 'put': {
      const { value, valueBase64, tags, hold } = op;
      const body = value === undefined ? bytesOf(valueBase64 ?? '') : new TextEncoder().encode(value);
      const meta = metaText(value === undefined ? 'application/octet-stream' : TEXT);
      const command = { type: 'put', key, meta, body, condition, ttlMs: ttlMsOf(op), tags } as const;
      return { type: 'write', ...ids, command: hold ? { ...command, hold } : command };
    }
  }
}

const TEXT = 'text/plain; charset=utf-8';

export function resultOf(
  outcome: BatchOutcome | ShardFailure,
  { namespace, key, groupId }: KvAddress & { readonly groupId: string },
): Result {
  try {
    switch (outcome.type) {
      case 'found':
        return { status: 200, etag: `"${outcome.etag}"`, ...valueText(outcome.body ?? new Uint8Array()) };
      case 'absent':
        return { status: 404 };
      case 'too-much':
        throw new Problem(
          'too-large',
          'The values of the batch are too large together, and this is one of the largest: read it in a call of its own',
        );
      case 'result': {
        const written = writtenOf(outcome.result, namespace, key);
        if (written.type === 'deleted') return { status: 204 };
        const fence = fenceOf(written.etag, groupId);
        const told = { etag: `"${written.etag}"`, ...(fence !== null && { fence }) };
        if (written.type === 'touched') return { status: 204, ...told };
        if (written.type === 'incremented') return { status: 200, ...told, value: written.value };
        return { status: written.created ? 201 : 204, ...told };
      }
      default:
        throw failureProblem(outcome);
    }
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    const etag = error.extras.members?.etag as string | null | undefined;
    return { status: statusOf(error.code), ...(etag === undefined ? {} : { etag }), problem: error.code };
  }
}

function bytesOf(text: string): Uint8Array {
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0));
}

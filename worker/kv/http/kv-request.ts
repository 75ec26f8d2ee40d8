// Reads the parts of a key-value request: address, lifetime, tags, condition, and the id that identifies a repeated
// write.

import { z } from '@hono/zod-openapi';
import { hexOf } from '../../../core/hex.ts';
import {
  CONSISTENCY_LEVELS,
  type Consistency,
  type ReadWish,
} from '../../../core/replication/client/read-level.ts';
import type { Condition } from '../../../core/replication/state/commands.ts';
import { type TagCondition, tagCondition } from '../../api/entity-tags.ts';
import { invalid, Problem } from '../../api/problem.ts';
import type { Session } from '../../api/session.ts';
import { flag } from '../../api/validate.ts';
import {
  GROUP,
  GROUP_MESSAGE,
  keyProblem,
  TAG,
  TAG_MESSAGE,
  TAG_TWICE,
  TAGS_MAX,
  TAGS_MESSAGE,
} from '../store/kv-address.ts';
import { atMostOneLifetime, lifetimeInQuery } from './kv-lifetime.ts';

export {
  type KvAddress,
  keyBytesProblem,
  kvAddress,
  kvNamespace,
} from '../store/kv-address.ts';

export const kvKey = z.string().superRefine((key, context) => {
  const message = keyProblem(key);
  if (message !== null) context.addIssue({ code: 'custom', message });
});

export const tagList = z
  .array(z.string().regex(TAG, TAG_MESSAGE))
  .max(TAGS_MAX, TAGS_MESSAGE)
  .refine((tags) => new Set(tags).size === tags.length, TAG_TWICE);

const group = z
  .string()
  .regex(GROUP, GROUP_MESSAGE)
  .optional()
  .openapi({ description: 'Pairs of one group lie in one shard, apart from those without it.' });

/** Where calls without further parameters look. */
export const kvGroupQuery = z.strictObject({ group });

export const kvWriteQuery = z
  .strictObject({
    group,
    ...lifetimeInQuery,
    hold: flag.optional().openapi({ description: '1: the pair is not evicted before its lifetime ends.' }),
    tags: z
      .string()
      .transform((text, context) => {
        const parsed = tagList.safeParse(text === '' ? [] : text.split(','));
        if (parsed.success) return parsed.data;
        // One error for the parameter, whichever tag is wrong.
        context.addIssue({ code: 'custom', message: parsed.error.issues[0]?.message ?? 'must be tags' });
        return z.NEVER;
      })
      .optional()
      .openapi({ type: 'string', description: 'Comma-separated.' }),
  })
  .superRefine(atMostOneLifetime);

export const consistency = z
  .enum(CONSISTENCY_LEVELS)
  .optional()
  .openapi({ description: 'The least consistency that reads need. Default: linearizable.' });

export const kvReadQuery = z.strictObject({ consistency, group });

/** The level of consistency, and what the client's session has seen. */
export function readWish(
  query: { readonly consistency?: Consistency | undefined },
  { sent }: Session,
): ReadWish {
  return { level: query.consistency ?? 'linearizable', bookmark: sent };
}

const bookmark = { 'Roundel-Bookmark': z.string().optional().describe('The bookmark of the last answer.') };

export const kvReadHeaders = z.object({
  'If-Match': z.string().optional(),
  'If-None-Match': z.string().optional(),
  ...bookmark,
});

export const listHeaders = z.object(bookmark);

const idempotencyKey = z.string().optional().describe('Repeats within 10 minutes get the first outcome.');

export const batchHeaders = z.object({ 'Idempotency-Key': idempotencyKey, ...bookmark });

export const incrementHeaders = z.object({
  'If-Match': z.string().optional().describe('Write only if this is the current ETag.'),
  'Idempotency-Key': idempotencyKey,
  ...bookmark,
});

export const kvWriteHeaders = z.object({
  'If-Match': z.string().optional().describe('Write only if this is the current ETag.'),
  'If-None-Match': z.literal('*').optional().describe('Write only if there is no such key.'),
  'Idempotency-Key': idempotencyKey,
  ...bookmark,
});

/**
 * The condition of a write; null if there is none. Weak tags match nothing, so a list of only weak tags always fails.
 */
export function writeCondition(headers: Headers): Condition | null {
  const ifMatch = tagCondition(headers, 'If-Match');
  const ifNoneMatch = tagCondition(headers, 'If-None-Match');
  if (ifNoneMatch && ifNoneMatch !== '*') {
    throw invalid([{ path: 'If-None-Match', message: 'must be "*" on a write' }]);
  }
  if (ifMatch && ifNoneMatch) {
    throw invalid([{ path: 'If-None-Match', message: 'cannot be combined with If-Match' }]);
  }
  if (ifNoneMatch) return { type: 'absent' };
  return ifMatch ? conditionOf(ifMatch) : null;
}

export function conditionOf(ifMatch: TagCondition): Condition {
  if (ifMatch === '*') return { type: 'exists' };
  return { type: 'etag', etags: ifMatch.filter(({ weak }) => !weak).map(({ opaque }) => opaque) };
}

/** Refuses parts and coded values (RFC 9110 §14.4, §8.4): they would be stored as if they were whole and plain. */
export function refuseForeignRepresentation(headers: Headers): void {
  if (headers.has('content-range')) {
    const message = 'is not supported: a value is stored whole';
    throw new Problem('bad-header', `Content-Range: ${message}`, {
      errors: [{ path: 'Content-Range', message }],
    });
  }
  const coding = headers.get('content-encoding');
  if (coding !== null && coding.toLowerCase() !== 'identity') {
    throw new Problem(
      'unsupported-media-type',
      `Cannot store a value of Content-Encoding "${coding}": it would be lost`,
    );
  }
}

/**
 * The id of a write. With an Idempotency-Key, it is the same for each repeat with that namespace and key. `place`:
 * the write's place in a batch, which gives it the id that the first release gave it there
 * (core/replication/primary/known-writes).
 */
export async function writeRequestId(
  headers: Headers,
  namespace: string,
  key: string,
  newRequestId: () => string,
  place?: number,
): Promise<string> {
  const given = headers.get('idempotency-key');
  if (given === null) return newRequestId();
  if (!/^[\x20-\x7e]{1,256}$/.test(given)) {
    const message = 'must be 1–256 visible ASCII characters or spaces';
    throw new Problem('bad-header', `Idempotency-Key: ${message}`, {
      errors: [{ path: 'Idempotency-Key', message }],
    });
  }
  const scope = place === undefined ? [namespace, key, given] : [namespace, key, given, place];
  const scoped = new TextEncoder().encode(JSON.stringify(scope));
  const digest = new Uint8Array(await crypto.subtle.digest('SHA-256', scoped));
  return `kv-${hexOf(digest)}`;
}

// Turns the results of key-value writes into answers and problems, for single calls and batches alike.
import type { CommandResult } from '../../../core/replication/state/commands.ts';
import { fenceOf } from '../../../core/replication/state/fence.ts';
import { invalid, Problem, type ProblemExtras } from '../../api/problem.ts';
import type { ShardFailure } from '../../shards/shard-call.ts';

/** Stored beside a value's bytes. */
export interface ValueMeta {
  readonly contentType: string;
  /** Of a Workers KV client. */
  readonly metadata?: unknown;
}

export function metaText(contentType: string): string {
  const meta: ValueMeta = { contentType };
  return JSON.stringify(meta);
}

export type Written =
  | { readonly type: 'stored'; readonly created: boolean; readonly etag: string }
  | { readonly type: 'deleted' }
  | { readonly type: 'touched'; readonly etag: string }
  | { readonly type: 'incremented'; readonly value: number; readonly etag: string };

/** The etag and the fencing token of what a write left (core/replication/state/fence). */
export function writtenFields(etag: string, groupId: string): Record<string, string> {
  const fence = fenceOf(etag, groupId);
  return { etag: `"${etag}"`, ...(fence !== null && { 'roundel-fence': String(fence) }) };
}

/** What was done. Throws a problem if nothing was. */
export function writtenOf(result: CommandResult, namespace: string, key: string): Written {
  switch (result.type) {
    case 'stored':
    case 'incremented':
      return result;
    case 'deleted':
      if (!result.existed) throw noSuchKey(namespace, key);
      return { type: 'deleted' };
    case 'touched':
      if (result.etag === null) throw noSuchKey(namespace, key);
      return { type: 'touched', etag: result.etag };
    case 'condition-failed':
      throw conditionFailed(result.etag);
    case 'full':
      throw new Problem('full', `Cannot store ${JSON.stringify(key)}: its shard is full`);
    case 'not-an-integer':
      throw new Problem(
        'not-an-integer',
        `Cannot increment ${JSON.stringify(key)}: its value is not a decimal integer`,
        withTag(result.etag),
      );
    case 'out-of-range':
      throw new Problem(
        'out-of-range',
        `Cannot increment ${JSON.stringify(key)}: the sum would be beyond ±(2^53 − 1)`,
        withTag(result.etag),
      );
    case 'request-mismatch': {
      const message = 'was used for another write of this key within the last 10 minutes';
      throw invalid([{ path: 'Idempotency-Key', message }]);
    }
    case 'all-done':
    case 'none-done':
    case 'filled':
    case 'fill-refused':
    case 'purged':
    case 'done':
      throw new Error(`Cannot answer a key-value write: a shard answered "${result.type}"`);
  }
}

export function failureProblem(failure: ShardFailure): Problem {
  if (failure.type === 'outcome-unknown') {
    return new Problem('outcome-unknown', `The write may or may not have happened: ${failure.detail}`);
  }
  const headers = { 'retry-after': '1' };
  return new Problem('shard-unavailable', `Nothing was done: ${failure.detail}`, { headers });
}

export function conditionFailed(etag: string | null): Problem {
  const detail = etag === null ? 'There is no such key' : `The current ETag is "${etag}"`;
  return new Problem('precondition-failed', detail, withTag(etag));
}

export function noSuchKey(namespace: string, key: string): Problem {
  return new Problem('not-found', `There is no key ${JSON.stringify(key)} in namespace "${namespace}"`);
}

function withTag(etag: string | null): ProblemExtras {
  const tag = etag === null ? null : `"${etag}"`;
  return { headers: tag === null ? {} : { etag: tag }, members: { etag: tag } };
}

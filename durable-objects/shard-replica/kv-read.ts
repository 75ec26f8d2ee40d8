// Reads of key-value pairs inside the member.

import { promiseOf, type ReadNeed } from '../../core/replication/client/read-level.ts';
import type { Body } from '../../core/replication/state/commands.ts';
import { etagOf } from '../../core/replication/state/etag.ts';
import { bodyBytes, CHUNK_BYTES } from '../../core/replication/state/sizes.ts';
import type { KvFound, KvOpened, KvReadRequest, MemberRefusal } from '../interfaces/shard-replica.ts';
import type { Ask, RunningReplica } from '../run-effects.ts';
import { joinBody, type ReadChunk } from './join-body.ts';
import { openBody } from './read-body.ts';
import { refusalOf } from './refusal.ts';

/** A stream holds one chunk at a time, so it would save nothing for smaller values. */
export const isStreamed = (body: Body): boolean => bodyBytes(body) > CHUNK_BYTES;

export async function readKv(
  replica: RunningReplica,
  readChunk: ReadChunk,
  { key, need, withBody, acceptsStream }: KvReadRequest,
): Promise<KvOpened | MemberRefusal> {
  const read = (body: Body) => {
    if (!withBody) return null;
    return acceptsStream && isStreamed(body) ? openBody(body, readChunk) : joinBody(body, readChunk);
  };
  const [found] = await askKvs(replica, [key], need, (ask) => describeKv(replica, ask, read));
  if (found === undefined) throw new Error('A read has no answer');
  return found;
}

/** One answer for each key, in order. `describe` is called in the turn of the answer, since a body may have to be read. */
export function askKvs<T>(
  replica: RunningReplica,
  keys: readonly string[],
  need: ReadNeed,
  describe: (ask: Ask, place: number) => T,
): Promise<T[]> {
  const answers: Promise<T>[] = [];
  const asks = keys.map((key, place) => {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    answers.push(promise);
    return {
      request: { type: 'read', key, lease: 'none', ...promiseOf(need) } as const,
      callback: (ask: Ask) => {
        try {
          resolve(describe(ask, place));
        } catch (error) {
          reject(error);
        }
      },
    };
  });
  if (asks.length > 0) replica.askEach(asks);
  return Promise.all(answers);
}

/** The result of reading a pair's key. Call it in the turn of the answer, as `askKvs` says. */
export function describeKv<T>(
  { state }: Pick<RunningReplica, 'state'>,
  ask: Ask,
  read: (body: Body) => T | null,
): KvFound<T> | MemberRefusal {
  if (ask.type !== 'answered' || ask.answer.type !== 'rows') return refusalOf(ask);
  const { rows, bookmark, t } = ask.answer;
  const row = rows[0];
  if (row === undefined) return { type: 'absent', bookmark };
  const { value, writtenAt, expireAt, tags } = row;
  return {
    type: 'found',
    meta: value.meta,
    etag: etagOf(row, state.identity.groupId),
    writtenAt,
    expireAt,
    t,
    tags,
    body: read(value.body),
    bodyBytes: bodyBytes(value.body),
    bookmark,
  };
}

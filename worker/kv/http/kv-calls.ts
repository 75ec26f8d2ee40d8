// Calls for single keys of key-value data: GET, HEAD, PUT, DELETE and increment. The shards check lifetimes,
// conditions and levels of consistency.
import { z } from '@hono/zod-openapi';
import type { Consistency } from '../../../core/replication/client/read-level.ts';
import { kvEntryKey, kvRoom, roomOf } from '../../../core/sharding/entry-key.ts';
import { shardMapOf } from '../../api/call-object.ts';
import { matchesStrongly, matchesWeakly, tagCondition } from '../../api/entity-tags.ts';
import { type Call, json, type Operation, operation } from '../../api/operation.ts';
import { readBytes } from '../../api/read-body.ts';
import { inSession, type Session } from '../../api/session.ts';
import { discard } from '../../runtime/discard.ts';
import { API_IDLE_MS, streamChunks } from '../../runtime/read-stream.ts';
import { writeStream } from '../../runtime/write-stream.ts';
import type { UnstagedCommand } from '../../shards/staging.ts';
import { VALUE_MAX_BYTES } from '../store/kv-address.ts';
import {
  conditionFailed,
  failureProblem,
  metaText,
  noSuchKey,
  type ValueMeta,
  type Written,
  writtenFields,
  writtenOf,
} from '../store/kv-answers.ts';
import { KV_AGGREGATE_CALL } from './kv-aggregate.ts';
import { KV_BATCH_CALL } from './kv-batch.ts';
import {
  atMostOneLifetime,
  type Lifetime,
  lifetime,
  newLifetime,
  oneLifetime,
  ttlMsOf,
} from './kv-lifetime.ts';
import { KV_LIST_CALL } from './kv-list.ts';
import {
  incrementHeaders,
  type KvAddress,
  kvAddress,
  kvGroupQuery,
  kvReadHeaders,
  kvReadQuery,
  kvWriteHeaders,
  kvWriteQuery,
  readWish,
  refuseForeignRepresentation,
  writeCondition,
  writeRequestId,
} from './kv-request.ts';

const PATH = '/v1/kv/{namespace}/{key}';
const DEFAULT_TYPE = 'application/octet-stream';

const incrementSchema = z
  .strictObject({ by: z.int().default(1).describe('The number to add: a safe integer.'), ...lifetime })
  .superRefine(atMostOneLifetime)
  .openapi('Increment', { description: 'The lifetime is for a pair that this call creates.' });

const touchSchema = z.strictObject(newLifetime).superRefine(oneLifetime).openapi('Touch');

export const KV_CALLS: readonly Operation[] = [
  operation({
    method: 'GET',
    path: PATH,
    allowed: ['kv'],
    summary: 'The value of a key, with its Content-Type, ETag and Age.',
    query: kvReadQuery,
    headers: kvReadHeaders,
    answers: {
      200: { description: 'The value.' },
      304: { description: 'If-None-Match names the current ETag.' },
      404: { description: 'There is no such key.' },
      412: { description: 'If-Match does not name the current ETag.' },
    },
    handle: (call) => inSession(call.request, (session) => get(call, session)),
  }),
  operation({
    method: 'PUT',
    path: PATH,
    allowed: ['kv'],
    summary: 'Stores a value of at most 1 MiB.',
    query: kvWriteQuery,
    headers: kvWriteHeaders,
    body: { type: 'bytes' },
    answers: {
      201: { description: 'Created.' },
      204: { description: 'Replaced.' },
      412: { description: 'The condition does not hold. The current ETag is in the answer.' },
      504: { description: 'The outcome is unknown. Repeat with the same Idempotency-Key.' },
      507: { description: 'The shard is full.' },
    },
    handle: (call) => inSession(call.request, (session) => put(call, session)),
  }),
  operation({
    method: 'DELETE',
    path: PATH,
    allowed: ['kv'],
    summary: 'Removes a key.',
    query: kvGroupQuery,
    headers: kvWriteHeaders,
    answers: {
      204: { description: 'Removed.' },
      404: { description: 'There is no such key.' },
      412: { description: 'If-Match does not name the current ETag.' },
      504: { description: 'The outcome is unknown. Repeat with the same Idempotency-Key.' },
    },
    handle: (call) => inSession(call.request, (session) => remove(call, session)),
  }),
  operation({
    method: 'POST',
    path: `${PATH}/increment`,
    allowed: ['kv'],
    summary: 'Adds to an integer; 1 without a body. A missing key counts as 0.',
    query: kvGroupQuery,
    headers: incrementHeaders,
    body: { type: 'json', schema: incrementSchema, mayBeEmpty: true },
    answers: {
      200: { description: 'The sum.', schema: z.object({ value: z.int() }).openapi('Incremented') },
      409: {
        description: 'The value is not an integer, or the sum would not be a safe one. Nothing was changed.',
      },
      412: { description: 'If-Match does not name the current ETag.' },
      504: { description: 'The outcome is unknown. Repeat with the same Idempotency-Key.' },
      507: { description: 'The shard is full.' },
    },
    handle: (call) => inSession(call.request, (session) => increment(call, session)),
  }),
  operation({
    method: 'POST',
    path: `${PATH}/touch`,
    allowed: ['kv'],
    summary: 'Changes the lifetime of a pair, and nothing else: locks and sessions are prolonged so.',
    query: kvGroupQuery,
    headers: incrementHeaders,
    body: { type: 'json', schema: touchSchema },
    answers: {
      204: { description: 'Its lifetime begins again.' },
      404: { description: 'There is no such key.' },
      412: { description: 'If-Match does not name the current ETag.' },
    },
    handle: (call) => inSession(call.request, (session) => touch(call, session)),
  }),
  KV_LIST_CALL,
  KV_BATCH_CALL,
  KV_AGGREGATE_CALL,
];

interface InGroup {
  readonly group?: string | undefined;
}

function entryKeyIn({ group }: InGroup, { namespace, key }: KvAddress): string {
  return kvEntryKey(kvRoom(namespace, group), key);
}

async function get(
  call: Call<InGroup & { consistency?: Consistency | undefined }, unknown>,
  session: Session,
): Promise<Response> {
  const { namespace, key } = kvAddress(call.path);
  const { headers, method } = call.request;
  const ifMatch = tagCondition(headers, 'If-Match');
  const ifNoneMatch = tagCondition(headers, 'If-None-Match');
  const map = await shardMapOf(call);
  session.knows(map);
  const wish = readWish(call.query, session);
  const found = await call.edge.shards.kvRead(
    map,
    entryKeyIn(call.query, { namespace, key }),
    wish,
    method !== 'HEAD',
  );
  if (found.type !== 'found' && found.type !== 'absent') throw failureProblem(found);
  session.saw(found.groupId, found.bookmark);
  const etag = found.type === 'found' ? found.etag : null;
  if (ifMatch && !matchesStrongly(ifMatch, etag)) {
    if (found.type === 'found') discard(found.body);
    throw conditionFailed(etag);
  }
  if (found.type === 'absent') throw noSuchKey(namespace, key);

  const answer = {
    etag: `"${found.etag}"`,
    age: String(Math.max(0, Math.floor((found.t - found.writtenAt) / 1000))),
    ...(found.expireAt === null
      ? {}
      : { 'roundel-expires-in': String(Math.max(0, found.expireAt - found.t) / 1000) }),
  };
  if (ifNoneMatch && matchesWeakly(ifNoneMatch, etag)) {
    discard(found.body);
    return new Response(null, { status: 304, headers: answer });
  }
  const { contentType }: ValueMeta = JSON.parse(found.meta);
  const body = found.body instanceof ReadableStream ? download(found.body, found.bodyBytes) : found.body;
  return new Response(body, {
    headers: { ...answer, 'content-type': contentType, 'content-length': String(found.bodyBytes) },
  });
}

/** Not piped, so that a client that stalls does not keep the replica's stream open. */
function download(value: ReadableStream<Uint8Array>, bytes: number): ReadableStream<Uint8Array> {
  const { readable, writable } = new FixedLengthStream(bytes);
  void writeStream(streamChunks(value, API_IDLE_MS), writable);
  return readable;
}

async function put(
  call: Call<InGroup & Lifetime & { hold?: boolean | undefined; tags?: string[] | undefined }, unknown>,
  session: Session,
): Promise<Response> {
  const address = kvAddress(call.path);
  const { headers } = call.request;
  refuseForeignRepresentation(headers);
  const condition = writeCondition(headers);
  const { hold, tags = [] } = call.query;
  const { written, fields } = await write(call, session, address, {
    type: 'put',
    key: entryKeyIn(call.query, address),
    meta: metaText(headers.get('content-type') ?? DEFAULT_TYPE),
    body: await readBytes(call.request, VALUE_MAX_BYTES),
    condition,
    ttlMs: ttlMsOf(call.query),
    tags,
    ...(hold && { hold }),
  });
  if (written.type !== 'stored') throw unexpected(written.type);
  return new Response(null, { status: written.created ? 201 : 204, headers: fields });
}

async function remove(call: Call<InGroup, unknown>, session: Session): Promise<Response> {
  const address = kvAddress(call.path);
  const condition = writeCondition(call.request.headers);
  const key = entryKeyIn(call.query, address);
  await write(call, session, address, { type: 'delete', key, condition });
  return new Response(null, { status: 204 });
}

async function increment(
  call: Call<InGroup, Lifetime & { by: number }>,
  session: Session,
): Promise<Response> {
  const address = kvAddress(call.path);
  const { written, fields } = await write(call, session, address, {
    type: 'increment',
    key: entryKeyIn(call.query, address),
    by: call.body.by,
    condition: writeCondition(call.request.headers),
    meta: metaText('text/plain; charset=utf-8'),
    ttlMs: ttlMsOf(call.body),
    tags: [],
  });
  if (written.type !== 'incremented') throw unexpected(written.type);
  return json({ value: written.value }, fields);
}

async function touch(call: Call<InGroup, Lifetime>, session: Session): Promise<Response> {
  const address = kvAddress(call.path);
  const { written, fields } = await write(call, session, address, {
    type: 'touch',
    key: entryKeyIn(call.query, address),
    condition: writeCondition(call.request.headers),
    ttlMs: ttlMsOf(call.body),
  });
  if (written.type !== 'touched') throw unexpected(written.type);
  return new Response(null, { status: 204, headers: fields });
}

/** What was done, and its header fields. Refusals and failures are thrown. */
async function write(
  call: Call<unknown, unknown>,
  session: Session,
  { namespace, key }: KvAddress,
  command: UnstagedCommand & { readonly key: string },
): Promise<{ readonly written: Written; readonly fields: Record<string, string> }> {
  const { edge, request } = call;
  const requestId = await writeRequestId(request.headers, roomOf(command.key), key, edge.newRequestId);
  const map = await shardMapOf(call);
  session.knows(map);
  const outcome = await edge.shards.write(map, command.key, requestId, command);
  if (outcome.type !== 'result') throw failureProblem(outcome);
  session.saw(outcome.groupId, outcome.bookmark);
  if (outcome.isRepeat) session.isReplay();
  const written = writtenOf(outcome.result, namespace, key);
  return { written, fields: written.type === 'deleted' ? {} : writtenFields(written.etag, outcome.groupId) };
}

function unexpected(type: string): Error {
  return new Error(`Unexpected result "${type}" of a key-value write`);
}

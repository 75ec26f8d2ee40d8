// The call that shows the shards and their members.
import * as z from 'zod';
import { type Shard, shardSchema } from '../../../core/api/status.ts';
import { callObject, shardMapOf } from '../../api/call-object.ts';
import { type Call, json, type Operation, operation } from '../../api/operation.ts';
import { describeShard } from './describe-shard.ts';

const STATUS_TIMEOUT_MS = 10_000;

export const SHARDS_CALL: Operation = operation({
  method: 'GET',
  path: '/v1/shards',
  allowed: ['read'],
  summary: 'The shards, their members, and their progress.',
  answers: { 200: { description: 'All shards.', schema: z.object({ shards: z.array(shardSchema) }) } },
  async handle(call) {
    return json({ shards: await shardsOf(call) });
  },
});

export async function shardsOf(call: Call<unknown, unknown>): Promise<Shard[]> {
  const map = await shardMapOf(call);
  const statuses = await callObject('shard-unavailable', 'ask the shards', STATUS_TIMEOUT_MS, () =>
    call.edge.shards.status(map),
  );
  return statuses.map(describeShard);
}

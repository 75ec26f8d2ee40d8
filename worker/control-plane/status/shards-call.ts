// The call that shows the shards and their members.

import * as z from 'zod';
import { type Shard, shardSchema } from '../../../core/api/status.ts';
import { callObject, shardMapOf } from '../../api/call-object.ts';
import { type Call, json, type Operation, operation } from '../../api/operation.ts';
import type { ShardStatus } from '../../shards/shard-client.ts';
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
  return (await shardStatusesOf(call)).map(describeShard);
}

export async function shardStatusesOf(call: Call<unknown, unknown>): Promise<readonly ShardStatus[]> {
  const map = await shardMapOf(call);
  return callObject('shard-unavailable', 'ask the shards', STATUS_TIMEOUT_MS, () =>
    call.edge.shards.status(map),
  );
}

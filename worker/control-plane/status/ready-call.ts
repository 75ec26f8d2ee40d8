// The readiness probe, for load balancers and service managers.
import * as z from 'zod';
import { snapshotOf } from '../../api/call-object.ts';
import { json, type Operation, operation } from '../../api/operation.ts';
import { withFirstList } from '../../isolate/first-list.ts';

export const READY_CALL: Operation = operation({
  method: 'GET',
  path: '/ready',
  allowed: 'anyone',
  summary: 'Readiness probe: whether the edge can serve requests.',
  responses: {
    200: { description: 'Ready.', schema: z.object({ ready: z.literal(true) }) },
    503: { description: 'Not ready.' },
  },
  async handle(call) {
    const snapshot = await snapshotOf(call);
    const pools = Object.keys(snapshot.config.pools);
    await Promise.all(pools.map((pool) => withFirstList(call.edge, call.context, snapshot, pool)));
    return json({ ready: true });
  },
});

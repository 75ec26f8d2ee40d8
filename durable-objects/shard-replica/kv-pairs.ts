// Many pairs at one moment inside the member. A read of an unused key makes sure that it is the primary, and waits for
// their intents. The pairs are looked at in the turn of its answer.
import { type PairsWish, readPairs, type SeenPairs } from '../../core/replication/reads/read-pairs.ts';
import { beginStep } from '../../core/replication/state/step.ts';
import type { ReplicaStore } from '../../core/replication/state/store.ts';
import type { MemberRefusal } from '../interfaces/shard-replica.ts';
import { joinBody } from './join-body.ts';
import { askKvs } from './kv-read.ts';
import { refusalOf } from './refusal.ts';
import type { Ask, RunningReplica } from './run-effects.ts';

export async function readKvPairs(
  replica: RunningReplica,
  store: ReplicaStore,
  wish: PairsWish,
): Promise<SeenPairs | MemberRefusal> {
  const look = (read: Ask) => {
    if (read.type !== 'answered' || read.answer.type !== 'rows') return refusalOf(read);
    const step = beginStep(replica.state, store, Date.now());
    return readPairs(step, wish, (body) => joinBody(body, (hash) => store.chunk(hash)));
  };
  const span = { type: 'keys', keys: wish.keys, lockedBy: wish.lockedBy } as const;
  const [seen] = await askKvs(replica, [''], { level: 'linearizable' }, look, span);
  if (seen === undefined) throw new Error('A read has no answer');
  return seen;
}

// What RunningReplica imports instead of core/replication/replica.ts: the engine has the state, and takes the steps.
import type { ReplicaState } from '../../../../core/replication/replica.ts';
import type { Effect } from '../../../../core/replication/state/effects.ts';
import type { Message, ReplicaEvent } from '../../../../core/replication/state/messages.ts';
import { ReplicaActor } from './replica-actor.ts';

/** Stands for any event that the engine has given to the core. */
export const TAKEN = { from: -1 } as Message;

const actors = new WeakMap<ReplicaState, ReplicaActor>();

export function createReplica(): ReplicaState {
  const state = ReplicaActor.current.at.instance?.state;
  if (state === undefined) throw new Error('A replica whose storage was emptied is in use again');
  actors.set(state, ReplicaActor.current);
  return state;
}

export function step(state: ReplicaState, _store: unknown, event: ReplicaEvent): Effect[] {
  const isTaken =
    event.type === 'boot' || event.type === 'alarm' || (event.type === 'message' && event.message === TAKEN);
  return (actors.get(state) as ReplicaActor).step(isTaken ? null : event);
}

// What RunningReplica imports instead of core/replication/replica.ts: the engine has the state, and takes the steps.
import type { ReplicaState } from '../../../../core/replication/replica.ts';
import type { Effect } from '../../../../core/replication/state/effects.ts';
import type { Message, ReplicaEvent } from '../../../../core/replication/state/messages.ts';
import { MemberLife } from './member-life.ts';

/** Stands for any event that the engine has given to the core. */
export const TAKEN = { from: -1 } as Message;

const lives = new WeakMap<ReplicaState, MemberLife>();

export function createReplica(): ReplicaState {
  const state = MemberLife.current.at.instance?.state;
  if (state === undefined) throw new Error('A member whose storage was emptied is in use again');
  lives.set(state, MemberLife.current);
  return state;
}

export function step(state: ReplicaState, _store: unknown, event: ReplicaEvent): Effect[] {
  const isTaken =
    event.type === 'boot' || event.type === 'alarm' || (event.type === 'message' && event.message === TAKEN);
  return (lives.get(state) as MemberLife).step(isTaken ? null : event);
}

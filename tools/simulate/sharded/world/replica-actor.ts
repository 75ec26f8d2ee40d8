// Connects one instance of a replica in the engine to an object of the product's class ShardReplica. The engine
// executes what a step persists and sends, with its faults; the object gets the rest: replies, and all that it does
// around the steps.
import type { Effect } from '../../../../core/replication/state/effects.ts';
import type { ReplicaEvent } from '../../../../core/replication/state/messages.ts';
import type { Cluster } from '../../engine/cluster.ts';
import type { Instance } from '../../engine/instance.ts';
import type { SimulatedReplica } from '../../engine/replica.ts';
import { playingNow } from '../platform/globals.ts';
import { Actor, type Platform } from '../platform/platform.ts';

/** The node id of replicas in other groups' networks. */
const NODE_ID = 14;

const OF_THE_ENGINE: ReadonlySet<Effect['type']> = new Set([
  'persist',
  'send',
  'setTimer',
  'setAlarm',
  'lost',
]);

export interface ReplicaLocation {
  readonly cluster: Cluster;
  readonly replica: SimulatedReplica;
  /** Shared by the whole group: one replica registers with the Directory for all, since registration is costly. */
  readonly registration: { replicas: readonly object[] | null };
  /** null: the storage was emptied. */
  readonly instance: Instance | null;
}

export class ReplicaActor extends Actor {
  /** The one whose code runs. */
  static get current(): ReplicaActor {
    return playingNow().current as ReplicaActor;
  }

  readonly at: ReplicaLocation;
  /** Has the object take the effects of a step that the engine has begun. */
  wake: () => void = () => {};
  /** Sees each step with its effects. */
  onStep: (event: ReplicaEvent, effects: readonly Effect[]) => void = () => {};
  readonly #platform: Platform;
  #effects: Effect[] = [];
  #isObjectStepping = false;

  constructor(platform: Platform, at: ReplicaLocation) {
    const { cluster, replica, instance } = at;
    super(`${cluster.nameOf(replica.id)}.${instance?.generation ?? 'emptied'}`, NODE_ID);
    this.#platform = platform;
    this.at = at;
    if (instance === null) return;
    this.clock = (now) => instance.clock(now);
    this.behindGate = (leave) => (instance.isSuperseded ? leave() : replica.disk.behindGate(leave));
    instance.openCalls.add({ from: NODE_ID, reply() {}, fail: () => this.end() });
  }

  /** The engine has taken a step. Returns whether it began there. */
  stepped(event: ReplicaEvent, effects: readonly Effect[]): boolean {
    this.onStep(event, effects);
    for (const effect of effects) if (!OF_THE_ENGINE.has(effect.type)) this.#effects.push(effect);
    return !this.#isObjectStepping;
  }

  /** The object calls this instead of the core's `step`. `event` is null if the engine has taken the step already. */
  step(event: ReplicaEvent | null): Effect[] {
    const { cluster, instance } = this.at;
    if (event !== null && instance !== null) {
      this.#isObjectStepping = true;
      try {
        cluster.run(instance, withOwnBytes(event), null);
      } catch (error) {
        this.#platform.fail(error);
      }
      this.#isObjectStepping = false;
    }
    return this.#effects.splice(0);
  }
}

/** The object frees a chunk once it is written, and the engine's disk would keep the very same bytes. */
function withOwnBytes(event: ReplicaEvent): ReplicaEvent {
  if (event.type !== 'client' || event.request.type !== 'stage') return event;
  return { ...event, request: { ...event.request, bytes: event.request.bytes.slice() } };
}

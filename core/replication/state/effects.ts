// The effects that the runtime executes for a step (a replica's handling of one event), in order: at most one
// `persist`, which comes first and is one transaction, then the others. The Durable Object's output gate holds sends
// and replies back until the transaction is durable (rules R0, R0b).
import type { ClientReply } from './client-requests.ts';
import type { Message, TimerName } from './messages.ts';
import type { Write } from './store.ts';

export type Effect =
  | { readonly type: 'persist'; readonly writes: readonly Write[] }
  | { readonly type: 'send'; readonly message: Message }
  | { readonly type: 'reply'; readonly id: number; readonly reply: ClientReply }
  /** An event for operators. */
  | {
      readonly type: 'event';
      readonly name: 'state-differs' | 'member-readmitted' | 'member-rolled-back' | 'majority-lost';
      readonly subject: string;
      readonly detail: { readonly shard: number; readonly member: number; readonly [more: string]: number };
    }
  /**
   * This storage is fenced: it is not the one that the replica votes with. The object must get a new incarnation before
   * it starts again. This is the instance's last effect, after the write that records it: if it is not executed, the
   * next instance emits it again.
   */
  | { readonly type: 'lost' }
  /** In memory: it ends with the object. Setting it again replaces it; `afterMs: null` clears it. */
  | { readonly type: 'setTimer'; readonly name: TimerName; readonly afterMs: number | null }
  /** Durable: the one alarm of the object; null clears it. */
  | { readonly type: 'setAlarm'; readonly atMs: number | null };

// What a step asks the runtime to do, in order: at most one `persist`, which comes first and is one transaction, then
// the rest. The runtime's output gate holds sends and replies back until the transaction is durable (rules R0, R0b).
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
   * This storage is not the one that the member votes with. The object must get a new incarnation before it starts
   * again. This is the last effect of its life, after the write that records it: if it is not carried out, the next
   * life only asks for it again.
   */
  | { readonly type: 'lost' }
  /** In memory: it ends with the object. Setting it again replaces it; `afterMs: null` clears it. */
  | { readonly type: 'setTimer'; readonly name: TimerName; readonly afterMs: number | null }
  /** Durable: the one alarm of the object; null clears it. */
  | { readonly type: 'setAlarm'; readonly atMs: number | null };

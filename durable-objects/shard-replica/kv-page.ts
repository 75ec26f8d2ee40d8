// One page of a namespace's names inside the member. A read of an unused key comes first: it makes sure that the
// member may answer, and tells how fresh it is. The page follows in the same turn.
import { promiseOf } from '../../core/replication/client/read-level.ts';
import type { KvPageAnswer, KvPageRequest, MemberRefusal } from '../interfaces/shard-replica.ts';
import { refusalOf } from './refusal.ts';
import type { RunningReplica } from './run-effects.ts';

export type KvPage = Omit<Extract<KvPageAnswer, { type: 'page' }>, 'header' | 'groupId' | 'view'>;

export function pageKv(
  replica: RunningReplica,
  { need, namespace, prefix, after, limit }: KvPageRequest,
): Promise<KvPage | MemberRefusal> {
  return new Promise((resolve, reject) => {
    const span = { type: 'prefix', room: namespace, prefix } as const;
    replica.askThen({ type: 'read', key: '', lease: 'none', span, ...promiseOf(need) }, (read) => {
      if (read.type !== 'answered' || read.answer.type !== 'rows') {
        settle(() => refusalOf(read));
        return;
      }
      replica.askThen({ type: 'page', namespace, prefix, after, limit }, (ask) =>
        settle(() => (ask.type === 'answered' && ask.answer.type === 'page' ? ask.answer : refusalOf(ask))),
      );
    });

    function settle(answer: () => KvPage | MemberRefusal): void {
      try {
        resolve(answer());
      } catch (error) {
        reject(error);
      }
    }
  });
}

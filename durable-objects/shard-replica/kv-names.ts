// One page of namespaces or groups inside the member. As for a page of keys, a read of an unused key comes first and makes
// sure that the member may answer.
import { promiseOf } from '../../core/replication/client/read-level.ts';
import { type NamesPage, namesPage } from '../../core/replication/reads/names.ts';
import { survivingState } from '../../core/replication/reads/survivor.ts';
import { beginStep } from '../../core/replication/state/step.ts';
import type { ReplicaStore } from '../../core/replication/state/store.ts';
import type { KvNamesRequest, MemberRefusal } from '../interfaces/shard-replica.ts';
import { refusalOf } from './refusal.ts';
import type { RunningReplica } from './run-effects.ts';

export async function listNames(
  replica: RunningReplica,
  store: ReplicaStore,
  request: KvNamesRequest,
): Promise<({ readonly type: 'names' } & NamesPage) | MemberRefusal> {
  const span = { type: 'all' } as const;
  const read = await replica.ask({ type: 'read', key: '', lease: 'none', span, ...promiseOf(request.need) });
  if (read.type !== 'answered' || read.answer.type !== 'rows') return refusalOf(read);
  if (replica.state.isInstalling) return { type: 'not-ready', reason: 'installing' };
  const { state, nowMs } = survivingState(beginStep(replica.state, store, Date.now()));
  return { type: 'names', ...namesPage(state, store, request, nowMs) };
}

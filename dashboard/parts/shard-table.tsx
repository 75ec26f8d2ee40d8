// The table of shards with the state of each replica, used by the Overview and Shards views.

import type { Shard, ShardReplica } from '../../core/control-plane/api/status.ts';
import { linkTo } from '../browser/route.ts';
import { bytes, formatInteger } from '../words/numbers.ts';
import { replicaColumns } from './replica-columns.ts';
import { Sign } from './sign.tsx';
import { type Column, Table } from './table.tsx';

export interface ShardTableProps {
  readonly shards: readonly Shard[];
  readonly isSingleHost: boolean;
  /** Also shows the number of entries. */
  readonly isDetailed?: boolean;
  readonly chosen?: number | null;
}

export const hasProblem = ({ refusesWrites, members }: Shard): boolean =>
  refusesWrites !== null ||
  (members.some(({ state }) => state !== 'unborn') &&
    members.some((replica) => replicaLabelOf(replica).isProblem));

export function ShardTable({ shards, isSingleHost, isDetailed = false, chosen = null }: ShardTableProps) {
  const ofReplicas = replicaColumns(shards, isSingleHost).map(
    ({ title, replicasOf }): Column<Shard> => [
      title,
      (shard) =>
        replicasOf(shard).map((replica) => (
          <div key={replica.id}>
            <ReplicaStateLabel replica={replica} />
          </div>
        )),
      '',
    ],
  );
  const lag = <span title="Replication lag in operations">Lag</span>;
  return (
    <div class="replicas">
      <Table
        rows={shards}
        keyOf={({ id }) => id}
        classOf={(shard) => `${hasProblem(shard) ? 'strong' : ''} ${shard.id === chosen ? 'on' : ''}`}
        columns={[
          ['Shard', ({ id }) => (isDetailed ? <a href={linkTo('shards', id)}>{id}</a> : id), ''],
          [
            'Stores',
            ({ holds }) => (holds === 'pairs' ? 'data' : holds === 'responses' ? 'cache' : 'both'),
            'soft',
          ],
          ...ofReplicas,
          [lag, (shard) => formatInteger(lagOf(shard)), 'num wide soft'],
          isDetailed && ['Entries', (shard) => formatInteger(shard.entries), 'num wide'],
          ['Size', (shard) => bytes(shard.bytes), 'num wide'],
        ]}
      />
    </div>
  );
}

function lagOf({ members }: Shard): number | null {
  const lags = members.flatMap(({ lagOps }) => lagOps ?? []);
  return lags.length === 0 ? null : Math.max(...lags);
}

function ReplicaStateLabel({ replica }: { readonly replica: ShardReplica }) {
  const { word, isProblem } = replicaLabelOf(replica);
  if (!isProblem) return <span class={replica.role === 'primary' ? '' : 'soft'}>{word}</span>;
  return (
    <span class="state warn">
      <Sign name="warn" />
      <b>{word}</b>
    </span>
  );
}

export function replicaLabelOf({ state, role }: Pick<ShardReplica, 'state' | 'role'>): {
  word: string;
  isProblem: boolean;
} {
  switch (state) {
    case 'normal':
      return { word: role === 'unknown' ? 'ready' : role, isProblem: false };
    case 'unborn':
      return { word: 'unused', isProblem: false };
    case 'changing-view':
      return { word: 'electing', isProblem: true };
    case 'recovering':
      return { word: 'catching up', isProblem: true };
    case 'lost':
      return { word: 'storage lost', isProblem: true };
    case 'unreachable':
      return { word: 'unreachable', isProblem: true };
  }
}

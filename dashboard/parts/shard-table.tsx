// The table of shards with the state of each replica, used by the Overview and Shards views.

import type { Shard, ShardReplica } from '../../core/api/status.ts';
import { linkTo } from '../browser/route.ts';
import { bytes, formatInteger } from '../words/numbers.ts';
import { replicaColumns } from './replica-columns.ts';
import { Sign } from './sign.tsx';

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
  const columns = replicaColumns(shards, isSingleHost);
  return (
    <div class="replicas">
      <table>
        <thead>
          <tr>
            <th>Shard</th>
            <th>Stores</th>
            {columns.map(({ title }) => (
              <th key={title}>{title}</th>
            ))}
            <th class="num wide" title="Replication lag in operations">
              Lag
            </th>
            {isDetailed && <th class="num wide">Entries</th>}
            <th class="num wide">Size</th>
          </tr>
        </thead>
        <tbody>
          {shards.map((shard) => (
            <tr
              key={shard.id}
              class={`${hasProblem(shard) ? 'strong' : ''} ${shard.id === chosen ? 'on' : ''}`}
            >
              <th scope="row">
                {isDetailed ? <a href={linkTo('shards', shard.id)}>{shard.id}</a> : shard.id}
              </th>
              <td class="soft">
                {shard.holds === 'pairs' ? 'data' : shard.holds === 'responses' ? 'cache' : 'both'}
              </td>
              {columns.map(({ title, replicasOf }) => (
                <td key={title}>
                  {replicasOf(shard).map((replica) => (
                    <ReplicaStateLabel key={replica.id} replica={replica} />
                  ))}
                </td>
              ))}
              <td class="num wide soft">{formatInteger(lagOf(shard))}</td>
              {isDetailed && <td class="num wide">{formatInteger(shard.entries)}</td>}
              <td class="num wide">{bytes(shard.bytes)}</td>
            </tr>
          ))}
        </tbody>
      </table>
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

// The Shards view: any running resharding job, the table of shards and replicas, and the details and repair actions of
// the chosen shard.

import type { Shard } from '../../../core/control-plane/api/status.ts';
import { shards, status } from '../../api/feeds.ts';
import { useFeed, useRights } from '../../api/hooks.ts';
import { Section } from '../../parts/section.tsx';
import { hasProblem, replicaLabelOf, ShardTable } from '../../parts/shard-table.tsx';
import { useChoice } from '../../parts/use-choice.ts';
import { bytes, count, formatInteger } from '../../words/numbers.ts';
import { ShardJobSection } from './job.tsx';
import { RepairActions } from './repair-actions.tsx';

export function Shards({ chosen: [chosenId] }: { readonly chosen: readonly string[] }) {
  const { value, error } = useFeed(shards);
  const { shards: summary, job, cluster } = useFeed(status).value ?? {};
  const { shards: all = [], singleHost = false } = value ?? {};
  const shownId = useChoice(
    chosenId,
    [...all.filter(hasProblem), ...all].map(({ id }) => String(id)),
  );
  if (value === null) return <Section title="Shards" error={error} />;
  const chosen = all.find(({ id }) => String(id) === shownId);
  const where = cluster ? 'in the bucket' : singleHost ? 'all on one machine' : 'by region';
  return (
    <>
      <div class="title">
        <h1>Shards</h1>
        {summary && (
          <p class="soft">
            {summary.working} of {count(summary.total, 'shard')} accept writes
          </p>
        )}
      </div>
      <p class="soft lookups">
        A shard stores a part of the cache or of the key-value data. Its primary replica copies each write to
        its backup replicas, and one of those takes over if the primary fails.
      </p>
      {job && <ShardJobSection key={job.id} job={job} />}
      <div class="split">
        <Section title="Replicas" note={where} error={error}>
          <ShardTable shards={all} isSingleHost={singleHost} isDetailed chosen={chosen?.id ?? null} />
          {singleHost && (
            <p class="soft after">
              All replicas share one {cluster ? 'bucket' : 'disk'}, so they do not protect against its loss.
              Keep exports of your data elsewhere.
            </p>
          )}
        </Section>
        {chosen ? (
          <OneShard key={chosen.id} shard={chosen} isSingleHost={singleHost} opened={chosenId} />
        ) : (
          <p>Shard “{shownId}” not found.</p>
        )}
      </div>
    </>
  );
}

const HOLDS = {
  responses: 'cached responses',
  pairs: 'key-value data',
  both: 'cached responses and key-value data',
} as const;

interface OneShardProps {
  readonly shard: Shard;
  readonly isSingleHost: boolean;
  readonly opened: string | undefined;
}

function OneShard({ shard, isSingleHost, opened }: OneShardProps) {
  const { id, members, view, entries, holds } = shard;
  const { mayChange } = useRights();
  return (
    <Section title={`Shard ${id}`} note={HOLDS[holds]} opened={opened}>
      <dl class="facts">
        <dt>Size</dt>
        <dd>
          {entries === null ? 'unknown' : `${count(entries, 'entry', 'entries')}, ${bytes(shard.bytes)}`}
        </dd>
        <dt>Election term</dt>
        <dd>
          {formatInteger(view)} <span class="soft">(rises with each election of a primary)</span>
        </dd>
        {members.map((replica, index) => (
          <>
            <dt>Replica {index}</dt>
            <dd>
              {isSingleHost ? '' : `${replica.region}, `}
              {replicaLabelOf(replica).word}
              {replica.lagOps ? `, replication lag of ${count(replica.lagOps, 'operation')}` : ''}
            </dd>
          </>
        ))}
      </dl>
      {mayChange && <RepairActions shard={shard} />}
    </Section>
  );
}

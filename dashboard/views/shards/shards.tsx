// The shards with all their members, and the repairs of the chosen one.

import type { Shard } from '../../../core/api/status.ts';
import { api } from '../../api/call.ts';
import { shards, status } from '../../api/feeds.ts';
import { useFeed, useRights } from '../../api/hooks.ts';
import { Failure, Section } from '../../parts/section.tsx';
import { isTroubled, ShardTable, wordOf } from '../../parts/shard-table.tsx';
import { TwoStep } from '../../parts/two-step.tsx';
import { type Action, useAction } from '../../parts/use-action.ts';
import { bytes, count, whole } from '../../words/numbers.ts';
import { Job } from './job.tsx';
import { rebirth, refill } from './repairs.ts';

export function Shards({ chosen: [chosenId] }: { readonly chosen: readonly string[] }) {
  const { value, error } = useFeed(shards);
  const { shards: verdict, job } = useFeed(status).value ?? {};
  const { mayChange } = useRights();
  if (value === null) return <Section title="Shards" error={error} />;
  const chosen = value.find(({ id }) => String(id) === chosenId) ?? value.find(isTroubled) ?? value[0];
  return (
    <>
      <div class="title">
        <h1>Shards</h1>
        {verdict && (
          <p class="soft">
            {verdict.working} of {count(verdict.total, 'shard')} take writes
          </p>
        )}
      </div>
      {job && <Job key={job.id} job={job} mayChange={mayChange} />}
      <div class="split">
        <Section title="Members" note="role by region" error={error}>
          <ShardTable shards={value} isWhole chosen={chosen?.id ?? null} />
        </Section>
        {chosen && <OneShard key={chosen.id} shard={chosen} mayChange={mayChange} />}
      </div>
    </>
  );
}

const HOLDS = {
  responses: 'cached responses',
  pairs: 'key-value data',
  both: 'cached responses and key-value data',
} as const;

function OneShard({ shard, mayChange }: { readonly shard: Shard; readonly mayChange: boolean }) {
  const { id, members, view, entries, holds } = shard;
  const action = useAction();
  return (
    <Section title={`Shard ${id}`} note={HOLDS[holds]}>
      <dl class="facts">
        <dt>Holds</dt>
        <dd>
          {entries === null ? 'not known' : `${count(entries, 'entry', 'entries')}, ${bytes(shard.bytes)}`}
        </dd>
        <dt>View</dt>
        <dd>{whole(view)}</dd>
        {members.map((member, index) => (
          <>
            <dt>Member {index}</dt>
            <dd>
              {member.region}, {wordOf(member).word}
              {member.lagOps ? `, ${count(member.lagOps, 'operation')} behind` : ''}
            </dd>
          </>
        ))}
      </dl>
      {mayChange && <Repairs shard={shard} action={action} />}
      {action.error !== null && <Failure error={action.error} />}
    </Section>
  );
}

function Repairs({ shard, action }: { readonly shard: Shard; readonly action: Action }) {
  const { id, members, holds } = shard;
  const reborn = rebirth(shard);
  const lost =
    holds === 'responses'
      ? 'The cache fills again from the origins.'
      : 'Keep its pairs instead, if a member has them.';
  return (
    <ul class="acts">
      {members.map(({ id: name, region }, index) => {
        const { refusal } = refill(shard, index);
        return (
          <TwoStep
            key={name}
            name={`Refill ${index}`}
            sure={`Refill ${index} now`}
            isDisabled={refusal !== null || action.isBlocked}
            onSure={() => void action.run(() => api.declareLost(id, index))}
          >
            <p>
              Empties the member in {region}, and the others fill it again: {bytes(shard.bytes)}. Only if its
              storage is not to be trusted.
            </p>
            {refusal !== null && <p class="soft">{refusal}</p>}
          </TwoStep>
        );
      })}
      {holds !== 'responses' && (
        <TwoStep
          name="Recover"
          sure="Keep its pairs"
          isDisabled={reborn.refusal !== null || action.isBlocked}
          onSure={() => void action.run(() => api.rebirth(id, { keep: true }))}
        >
          <p>
            Recommended: a rebirth that keeps the survivor's pairs. Only writes that never reached it are
            lost.
          </p>
          {reborn.refusal !== null && <p class="soft">{reborn.refusal}</p>}
        </TwoStep>
      )}
      <TwoStep
        name="Rebirth"
        sure="Lose its data"
        isDisabled={reborn.refusal !== null || action.isBlocked}
        onSure={() => void action.run(() => api.rebirth(id))}
      >
        <p>Gives the shard new, empty members. What it still holds is gone. {lost}</p>
        {reborn.refusal !== null && <p class="soft">{reborn.refusal}</p>}
      </TwoStep>
    </ul>
  );
}

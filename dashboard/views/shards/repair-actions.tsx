// The repairs of a shard: resynchronize a replica, or after the loss of a majority, recover or reset the shard.
import { useState } from 'preact/hooks';
import type { Shard } from '../../../core/control-plane/api/status.ts';
import { api } from '../../api/call.ts';
import { useNow } from '../../api/hooks.ts';
import { Failure } from '../../parts/section.tsx';
import { TwoStep } from '../../parts/two-step.tsx';
import { useAction } from '../../parts/use-action.ts';
import { bytes } from '../../words/numbers.ts';
import { clock } from '../../words/times.ts';
import { checkReset, checkResync } from './repairs.ts';

export function RepairActions({ shard }: { readonly shard: Shard }) {
  const { id, members, holds } = shard;
  const action = useAction();
  const nowMs = useNow();
  const [outcome, setOutcome] = useState('');
  const reset = checkReset(shard);
  const isResetBlocked = reset.refusal !== null || action.isBlocked;
  const resetShard = async (options: { keep?: true }) => {
    setOutcome('');
    const done = await action.run(() => api.resetShard(id, options));
    if (done === null) return;
    setOutcome(
      done.keptUntil
        ? `Writes up to ${clock.moment(done.keptUntil, nowMs)} are kept.`
        : 'The shard was reset.',
    );
  };
  const resync = async (index: number) => {
    setOutcome('');
    if ((await action.run(() => api.declareLost(id, index))) !== null)
      setOutcome(`Replica ${index} was erased, and gets a new copy from the others.`);
  };
  return (
    <>
      <ul class="acts">
        {members.map(({ id: name }, index) => {
          const { refusal } = checkResync(shard, index);
          return (
            <TwoStep
              key={name}
              name={`Resync ${index}`}
              confirmLabel={`Resync ${index} now`}
              isDisabled={refusal !== null || action.isBlocked}
              onConfirm={() => void resync(index)}
            >
              <p>
                Erases replica {index} and copies {bytes(shard.bytes)} from the others. For storage that you
                do not trust.
              </p>
              {refusal !== null && <p class="soft">{refusal}</p>}
            </TwoStep>
          );
        })}
        {holds !== 'responses' && (
          <TwoStep
            name="Recover"
            confirmLabel="Recover now"
            isDisabled={isResetBlocked}
            onConfirm={() => void resetShard({ keep: true })}
          >
            <p>
              Resets the shard and keeps the keys of a surviving replica. Only writes that never reached it
              are lost.
            </p>
            {reset.refusal !== null && <p class="soft">{reset.refusal}</p>}
          </TwoStep>
        )}
        <TwoStep
          name="Reset"
          confirmLabel="Erase data"
          isDisabled={isResetBlocked}
          onConfirm={() => void resetShard({})}
        >
          <p>
            Gives the shard new, empty replicas.{' '}
            {holds === 'responses'
              ? 'The cache fills again from the origins.'
              : 'All its keys are lost: try Recover first.'}
          </p>
          {reset.refusal !== null && <p class="soft">{reset.refusal}</p>}
        </TwoStep>
      </ul>
      <p class="after" role="status">
        {outcome}
      </p>
      {action.error !== null && <Failure error={action.error} />}
    </>
  );
}

// The job that changes the shards: how far it is, and its cancel.

import type { ShardJobStatus } from '../../../core/api/shard-job.ts';
import { jobProgress } from '../../../core/status/job-sentences.ts';
import { sentence } from '../../../core/text/sentences.ts';
import { api } from '../../api/call.ts';
import { Failure, Section } from '../../parts/section.tsx';
import { TwoStep } from '../../parts/two-step.tsx';
import { useAction } from '../../parts/use-action.ts';

const TITLES = { resize: 'Changing the shards', restore: 'Restoring', rebirth: 'Rebirth' } as const;

export function Job({ job, mayChange }: { readonly job: ShardJobStatus; readonly mayChange: boolean }) {
  const { kind, by, toText, copiedBytes, totalBytes, cacheRatio, waitsFor, canCancel } = job;
  const action = useAction();
  return (
    <Section
      title={TITLES[kind]}
      note={by === 'growth' ? 'automatic growth' : `started by ${by}`}
      class="job"
    >
      <dl class="facts">
        <dt>To</dt>
        <dd>{toText}</dd>
        <dt>Now</dt>
        <dd class={waitsFor === null ? '' : 'warn'}>{sentence(jobProgress(job))}</dd>
        {totalBytes > 0 && (
          <>
            <dt>Pairs</dt>
            <dd>
              <progress aria-label="Pairs copied" value={copiedBytes} max={totalBytes} />
            </dd>
          </>
        )}
        {cacheRatio !== null && (
          <>
            <dt>Cache</dt>
            <dd>
              <progress aria-label="Cache moved" value={cacheRatio} max={1} />
            </dd>
          </>
        )}
      </dl>
      {mayChange && (
        <ul class="acts">
          <TwoStep
            name="Cancel"
            sure="Cancel now"
            isDisabled={!canCancel || action.isBlocked}
            onSure={() => void action.run(() => api.cancelShardJob())}
          >
            <p>Drops what was copied. The shards stay as they are, and nothing is lost.</p>
            {!canCancel && job.phase !== 'cancelling' && (
              <p class="soft">Refused: the new shards are in use already.</p>
            )}
          </TwoStep>
        </ul>
      )}
      {action.error !== null && <Failure error={action.error} />}
    </Section>
  );
}

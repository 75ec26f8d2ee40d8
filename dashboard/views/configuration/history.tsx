// The history of configuration versions in the Configuration view: what each changed, a preview of a rollback to it,
// and the button that rolls back.
import { useEffect, useState } from 'preact/hooks';
import { diffConfigs } from '../../../core/config/diff.ts';
import type { ConfigVersion, DryRun, VersionSummary } from '../../../core/control-plane/api/config.ts';
import { versionTag } from '../../../worker/api/client.ts';
import { api } from '../../api/call.ts';
import { versions } from '../../api/feeds.ts';
import { useFeed, useNow, useRights } from '../../api/hooks.ts';
import { linkTo } from '../../browser/route.ts';
import { Changes, VersionChanges } from '../../parts/changes.tsx';
import { Failure, Section } from '../../parts/section.tsx';
import { useShown } from '../../parts/show-all.tsx';
import { TwoStep } from '../../parts/two-step.tsx';
import { useAction } from '../../parts/use-action.ts';
import { useRetry } from '../../parts/use-retry.ts';
import { authorText } from '../../words/authors.ts';
import { clock } from '../../words/times.ts';
import { movedKeys } from './moved-keys.ts';
import { ReplacementNote } from './replacement-note.tsx';
import { Warnings } from './warnings.tsx';

const SHOWN = 10;
const CHANGES_SHOWN = 3;

export interface HistoryProps {
  readonly current: ConfigVersion;
  readonly chosen: string | undefined;
}

export function History({ current, chosen }: HistoryProps) {
  const { value, error } = useFeed(versions);
  const nowMs = useNow();
  useEffect(() => versions.refresh(), [current.version]);
  const all = value ?? [];
  const { shown, showAll } = useShown(all, SHOWN, 'versions');
  const old = all.find(({ version }) => String(version) === chosen && version !== current.version);
  return (
    <>
      {old && <OldVersion key={old.version} old={old} current={current} />}
      <Section title="History" error={error}>
        <ol class="history" aria-label="Versions">
          {shown.map(({ version, createdAt, createdBy, rollbackTo }) => (
            <li key={version} class={String(version) === chosen ? 'on' : ''}>
              <p>
                <b>Version {version}</b>
                <span class="soft">
                  {clock.moment(createdAt, nowMs)}, by {authorText(createdBy)}
                  {rollbackTo !== undefined && `, a rollback to version ${rollbackTo}`}
                </span>
                {version === current.version ? (
                  <span>in use</span>
                ) : (
                  <a href={linkTo('configuration', version)}>Compare</a>
                )}
              </p>
              <VersionChanges version={version} max={CHANGES_SHOWN} />
            </li>
          ))}
        </ol>
        {showAll}
      </Section>
    </>
  );
}

interface OldVersionProps {
  readonly old: VersionSummary;
  readonly current: ConfigVersion;
}

function OldVersion({ old: { version }, current }: OldVersionProps) {
  const { mayChange } = useRights();
  const previewAction = useAction();
  const action = useAction();
  const [tried, setTried] = useState<(Pick<DryRun, 'diff' | 'warnings'> & Partial<DryRun>) | null>(null);
  const [triedAt, setTriedAt] = useState<number | null>(null);
  const preview = async () => {
    // Only administrators may request a dry run; other users get only the diff.
    const loadPreview = mayChange
      ? () => api.rollBack(version, { dryRun: true })
      : async () => {
          const { config } = await api.config(version);
          return { diff: diffConfigs(current.config, config) };
        };
    const result = await previewAction.run<Pick<DryRun, 'diff' | 'warnings'> & Partial<DryRun>>(loadPreview);
    if (result === null) return;
    setTried(result);
    setTriedAt(current.version);
  };
  useEffect(() => void preview(), [current.version]);
  useRetry(previewAction.error, () => void preview());
  const rollBack = async () => {
    const headers = { 'if-match': versionTag(current.version) };
    const done = await action.run(() => api.rollBack(version, { headers }));
    if (done !== null) location.hash = linkTo('configuration');
  };
  return (
    <Section
      title={`Rollback to version ${version}`}
      note="what would change"
      opened={tried === null ? 'loading' : 'loaded'}
      error={previewAction.error}
    >
      {tried !== null && (
        <>
          {tried.diff.length === 0 ? <p>No differences.</p> : <Changes changes={tried.diff} />}
          <Warnings warnings={tried.warnings} />
        </>
      )}
      {mayChange && tried !== null && tried.diff.length > 0 && (
        <ul class="acts">
          <TwoStep
            // A confirmation is for the difference that was shown.
            key={current.version}
            name={`Roll back to version ${version}`}
            confirmLabel="Roll back now"
            isDisabled={action.isBlocked || triedAt !== current.version}
            onConfirm={() => void rollBack()}
          >
            <p>
              Creates configuration {current.version + 1} with the content of {version}.{' '}
              {tried.preview ? movedKeys({ preview: tried.preview }) : ''}
            </p>
            <ReplacementNote />
          </TwoStep>
        </ul>
      )}
      {action.error !== null && <Failure error={action.error} />}
    </Section>
  );
}

// The configuration in use, what it changed, and the way back.
import { useEffect, useState } from 'preact/hooks';
import type { ConfigVersion } from '../../../core/api/config.ts';
import { type ConfigChange, diffConfigs } from '../../../core/config/diff.ts';
import { api } from '../../api/call.ts';
import { config, status } from '../../api/feeds.ts';
import { useFeed, useNow, useRights } from '../../api/hooks.ts';
import { linkTo } from '../../browser/route.ts';
import { Changes } from '../../parts/changes.tsx';
import { Section } from '../../parts/section.tsx';
import { WallClock } from '../../words/times.ts';

const clock = new WallClock();

export function LatestChange() {
  const { value, error } = useFeed(config);
  const { mayChange } = useRights();
  const nowMs = useNow();
  const version = useFeed(status).value?.config?.version;
  const changes = useChangesSince(value);
  useEffect(() => config.refresh(), [version]);
  if (value === null) return <Section title="Configuration" class="last" error={error} />;
  const note = `${clock.moment(value.createdAt, nowMs)}, by ${value.createdBy}`;
  return (
    <Section title={`Configuration ${value.version}`} note={note} class="last" error={error}>
      <div class="form">
        <div class="grow">
          {value.version < 2 && <p class="soft">The first one.</p>}
          {changes !== null && <Changes changes={changes} />}
        </div>
        {mayChange && changes !== null && (
          <a class="do" href={linkTo('configuration', value.version - 1)}>
            Go back to {value.version - 1} …
          </a>
        )}
      </div>
    </Section>
  );
}

/** null until it is known, and where the version before is not kept any more. */
function useChangesSince(current: ConfigVersion | null): readonly ConfigChange[] | null {
  const [changes, setChanges] = useState<readonly ConfigChange[] | null>(null);
  useEffect(() => {
    if (current === null || current.version < 2) return;
    let isWanted = true;
    const show = (found: readonly ConfigChange[] | null) => {
      if (isWanted) setChanges(found);
    };
    api.config(current.version - 1).then(
      (before) => show(diffConfigs(before.config, current.config)),
      () => show(null),
    );
    return () => {
      isWanted = false;
    };
  }, [current?.version]);
  return changes;
}

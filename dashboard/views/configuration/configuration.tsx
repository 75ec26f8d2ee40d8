// The Configuration view: the routes, an editor with an inline diff, a preview of the change, and the history.

import type { ConfigVersion } from '../../../core/control-plane/api/config.ts';
import { config } from '../../api/feeds.ts';
import { useFeed, useNow, useRights } from '../../api/hooks.ts';
import { Section } from '../../parts/section.tsx';
import { authorText } from '../../words/authors.ts';
import { clock } from '../../words/times.ts';
import { Edit } from './edit.tsx';
import { History } from './history.tsx';
import { RouteList } from './route-list.tsx';

export function Configuration({ chosen: [chosen] }: { readonly chosen: readonly string[] }) {
  const { value, error } = useFeed(config);
  if (value === null) return <Section title="Configuration" error={error} isLoading />;
  return (
    <>
      <Title current={value} />
      <RouteList version={value.version} />
      <Edit current={value}>
        <History current={value} chosen={chosen} />
      </Edit>
    </>
  );
}

function Title({ current: { version, createdAt, createdBy } }: { readonly current: ConfigVersion }) {
  const nowMs = useNow();
  const { mayChange } = useRights();
  return (
    <div class="title">
      <h1>Configuration {version}</h1>
      <p class="soft">
        in use since {clock.moment(createdAt, nowMs)}, by {authorText(createdBy)}
        {mayChange ? '' : ' (read-only)'}
      </p>
    </div>
  );
}

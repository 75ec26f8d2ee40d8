// The first view: what is wrong and what to do, the traffic, backends, shards, events and the configuration.

import { config, shards, status } from '../../api/feeds.ts';
import { useFeed } from '../../api/hooks.ts';
import { EventLog } from '../../parts/event-log.tsx';
import { Section } from '../../parts/section.tsx';
import { hasProblem, ShardTable } from '../../parts/shard-table.tsx';
import { count } from '../../words/numbers.ts';
import { Backends } from './backends.tsx';
import { History } from './history.tsx';
import { LatestChange } from './latest-change.tsx';
import { Problems } from './problems.tsx';
import { Servers } from './servers.tsx';
import { TrafficPlots } from './traffic-plots.tsx';

/** Above it, healthy shards are only counted. */
const SHARDS_SHOWN = 16;

export function Overview() {
  return (
    <div class="over">
      <Problems />
      <TrafficPlots />
      <History />
      <div class="split">
        <div class="stack">
          <Backends />
          <LatestChange />
        </div>
        <div class="stack">
          <Servers />
          <Shards />
          <RecentEvents />
        </div>
      </div>
    </div>
  );
}

function Shards() {
  const { value, error } = useFeed(shards);
  const summary = useFeed(status).value?.shards;
  const note = summary ? `${summary.working} of ${count(summary.total, 'shard')} accept writes` : undefined;
  const all = value?.shards ?? [];
  const shown = all.length > SHARDS_SHOWN ? all.filter(hasProblem) : all;
  return (
    <Section title="Shards" note={note} error={error}>
      {shown.length > 0 && <ShardTable shards={shown} isSingleHost={value?.singleHost ?? false} />}
      {shown.length < all.length && <p class="soft">{count(all.length - shown.length, 'healthy shard')}.</p>}
    </Section>
  );
}

/** The latest change has a section of its own. */
const RecentEvents = () => <EventLog title="Events" knownVersion={useFeed(config).value?.version} />;

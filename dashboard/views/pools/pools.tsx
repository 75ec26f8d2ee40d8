// The Pools view: a tab for each pool, and below them the chosen pool with its events.

import { config, health, status } from '../../api/feeds.ts';
import { useFeed } from '../../api/hooks.ts';
import { linkTo } from '../../browser/route.ts';
import { EventLog } from '../../parts/event-log.tsx';
import { Section } from '../../parts/section.tsx';
import { Sign } from '../../parts/sign.tsx';
import { useChoice } from '../../parts/use-choice.ts';
import { ownValue } from '../../plots/series.ts';
import { Pool } from './pool.tsx';

export function Pools({ chosen: [chosenPool, chosenBackend] }: { readonly chosen: readonly string[] }) {
  const document = useFeed(config);
  const seen = useFeed(health);
  const report = useFeed(status).value;
  const pools = document.value?.config.pools ?? {};
  const names = Object.keys(pools);
  const troubled = (report?.problems ?? []).map(({ subject }) => subject.split('/')[0] ?? '');
  const name = useChoice(chosenPool, [...troubled.filter((one) => names.includes(one)), ...names]) ?? '';
  if (document.value === null || seen.value === null) {
    return <Section title="Pools" error={document.error ?? seen.error} isLoading />;
  }
  if (names.length === 0) return <NoPool />;
  const pool = ownValue(pools, name);
  return (
    <>
      <Tabs names={names} current={name} />
      {pool === undefined ? (
        <p>Pool “{name}” not found.</p>
      ) : (
        <Pool
          key={name}
          target={{ current: document.value, name }}
          pool={pool}
          health={ownValue(seen.value.pools, name)?.backends ?? {}}
          lookups={ownValue(seen.value.pools, name)?.discovery}
          chosen={chosenBackend}
        >
          <PoolEvents name={name} />
        </Pool>
      )}
    </>
  );
}

function Tabs({ names, current }: { readonly names: readonly string[]; readonly current: string }) {
  const report = useFeed(status).value;
  const severityOf = (name: string) =>
    report?.problems.find(({ subject }) => subject === name || subject.startsWith(`${name}/`))?.severity;
  return (
    <nav class="tabs" aria-label="Pools">
      {names.map((name) => {
        const counts = ownValue(report?.pools ?? {}, name);
        const severity = severityOf(name);
        return (
          <a key={name} href={linkTo('pools', name)} aria-current={name === current ? 'page' : undefined}>
            {severity === 'error' && <Sign name="bad" word="has an error" />}
            {severity === 'warning' && <Sign name="warn" word="has a warning" />}
            {severity === undefined && <Sign name="ok" />}
            <b class="cut" title={name}>
              {name}
            </b>
            {counts && ` ${counts.usable} of ${counts.backends}`}
          </a>
        );
      })}
    </nav>
  );
}

const PoolEvents = ({ name }: { readonly name: string }) => (
  <EventLog
    title="Pool events"
    class="past"
    isWanted={({ subject }) => subject === name || subject.startsWith(`${name}/`)}
  />
);

const NoPool = () => (
  <div class="state-page">
    <h1>No pools yet</h1>
    <p>Every request gets 404 until a route sends it to a pool.</p>
    <a class="do main" href={linkTo('configuration')}>
      Write a configuration
    </a>
  </div>
);

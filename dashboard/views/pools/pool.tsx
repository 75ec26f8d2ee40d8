// One pool in the Pools view: its backends with their traffic shares, its hash ring if it uses consistent hashing, and
// the detail panel of the chosen backend. An administrator also gets the forms that change the pool.

import type { ComponentChildren } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { PoolDocument } from '../../../core/config/schema/schema.ts';
import type { BackendHealth } from '../../../core/control-plane/api/status.ts';
import { HASHING } from '../../../core/strategy-traits.ts';
import { events, stats, status } from '../../api/feeds.ts';
import { useFeed, useNow, useRights } from '../../api/hooks.ts';
import { linkTo } from '../../browser/route.ts';
import { backendRows } from '../../parts/backend-rows.ts';
import { Section } from '../../parts/section.tsx';
import { useChoice } from '../../parts/use-choice.ts';
import { ownValue } from '../../plots/series.ts';
import { formatInteger } from '../../words/numbers.ts';
import { formatTimeSpan } from '../../words/times.ts';
import { BackendPanel } from './backend-panel.tsx';
import { BackendTable } from './backend-table.tsx';
import { ACTIONS, type ActionName, type Situation } from './consequences.ts';
import { Lookups, type LookupsProps, withDiscovered } from './discovery.tsx';
import { gains, keyShares, strategyOf } from './key-shares.ts';
import { AddBackend, ChangeStrategy } from './pool-forms.tsx';
import { Rings } from './rings.tsx';
import type { Target } from './use-pool-change.ts';

/** With more backends than this, only the ring of the chosen one is drawn. */
const RINGS_MAX = 24;

export interface PoolProps {
  readonly target: Target;
  readonly pool: PoolDocument;
  readonly health: Readonly<Record<string, BackendHealth>>;
  readonly lookups?: LookupsProps['lookups'];
  readonly chosen: string | undefined;
  readonly children: ComponentChildren;
}

const FORMS = { 'Add backend': AddBackend, 'Change strategy': ChangeStrategy };
type FormName = keyof typeof FORMS;

export function Pool(props: PoolProps) {
  const { target, pool } = props;
  const { mayChange } = useRights();
  const [open, setOpen] = useState<FormName | null>(null);
  const Form = open && FORMS[open];
  return (
    <>
      <div class="title">
        <h1>{target.name}</h1>
        <p class="soft">{describe(pool)}</p>
        {mayChange && (
          <div class="form pool-actions">
            {(Object.keys(FORMS) as FormName[]).map((name) => (
              <button
                key={name}
                type="button"
                class="do"
                aria-expanded={name === open}
                onClick={() => setOpen(name === open ? null : name)}
              >
                {name}
              </button>
            ))}
          </div>
        )}
      </div>
      {mayChange && Form && (
        <Section title={open} class="pool-form">
          <Form target={target} pool={pool} onClose={() => setOpen(null)} />
        </Section>
      )}
      {pool.discovery && <Lookups discovery={pool.discovery} lookups={props.lookups} health={props.health} />}
      <Backends {...props} />
    </>
  );
}

/** The health is polled apart from the configuration, so it may lack a new backend, or still list a removed one. */
function healthOf({ backends = [] }: PoolDocument, reported: PoolProps['health']): PoolProps['health'] {
  const unknown = {
    state: 'unknown',
    since: null,
    sinceTime: null,
    epoch: 0,
    reason: 'no result yet',
    vantages: {},
    ejectedUntil: null,
  } as const;
  return Object.fromEntries(
    backends.map(({ id, state = 'active' }) => [
      id,
      { ...(ownValue(reported, id) ?? unknown), administrative: state },
    ]),
  );
}

function Backends({ target, pool: configured, health: reported, chosen, children }: PoolProps) {
  const { name } = target;
  const joined = withDiscovered(configured, reported);
  // Each poll brings a new `reported`, while the shares are slow to compute.
  const pool = useMemo(() => joined, [configured, joined === configured || JSON.stringify(joined.backends)]);
  const health = useMemo(() => healthOf(pool, reported), [pool, reported]);
  const [preview, setPreview] = useState<{ readonly id: string; readonly action: ActionName } | null>(null);
  const seen = useFeed(stats).value;
  const { problems = [], history = [] } = useFeed(status).value ?? {};
  const log = useFeed(events).value ?? [];
  const nowMs = useNow();
  const all = backendRows({
    health: { pools: { [name]: { backends: health } } },
    stats: seen,
    problems,
    history,
    events: log,
    nowMs,
  });
  const down = all.filter(({ state }) => state === 'unhealthy' || state === 'ejected').map(({ id }) => id);
  const planned = useMemo(() => keyShares(pool), [pool]);
  const now = useMemo(() => keyShares(pool, new Set(down)), [pool, down.join('/')]);
  const shownId = useChoice(
    chosen,
    all.map(({ id }) => id),
  );
  const row = all.find(({ id }) => id === shownId) ?? all[0];
  // A ring of thousands of backends is slow to build, so the shares are computed once per action.
  const sharesAfter = useMemo(() => {
    const known = new Map<ActionName, ReadonlyMap<string, number>>();
    return (wanted: ActionName) => {
      const changed = row === undefined ? {} : { [row.id]: ACTIONS[wanted].state };
      const shares = known.get(wanted) ?? keyShares(pool, new Set(down), changed);
      known.set(wanted, shares);
      return shares;
    };
  }, [pool, down.join('/'), row?.id]);
  const backend = (pool.backends ?? []).find(({ id }) => id === row?.id);
  const seenOf = row && ownValue(health, row.id);
  if (row === undefined || backend === undefined || seenOf === undefined) {
    return <p>Pool “{name}” has no backend: its requests get an error, or go to its fallback pool.</p>;
  }
  if (chosen !== undefined && chosen !== row.id) {
    return (
      <p>
        Backend “{chosen}” not found. <a href={linkTo('pools', name)}>Show the pool's backends</a>
      </p>
    );
  }
  const action = preview?.id === row.id ? preview.action : null;
  const situationAfter = (wanted: ActionName): Situation => {
    const after = sharesAfter(wanted);
    return {
      id: row.id,
      isActive: seenOf.administrative === 'active',
      isTaking: now.has(row.id),
      isLastResort: down.includes(row.id) && (row.perSecond ?? 0) > 0 && now.size === 0,
      inFlight: row.inFlight,
      share: now.get(row.id) ?? 0,
      shareAfter: after.get(row.id) ?? 0,
      gains: gains(now, after),
      isPinned: HASHING.includes(strategyOf(pool).type),
    };
  };
  const ids = all.length > RINGS_MAX ? [row.id] : all.map(({ id }) => id);
  return (
    <div class="split pool">
      <div class="stack">
        <BackendTable
          rows={all}
          chosen={row.id}
          stats={seen}
          shares={planned}
          configuredAt={target.current.createdAt}
        />
        {strategyOf(pool).type === 'consistent-hash' && (
          <Section
            title="Hash ring"
            class="ringed"
            note={
              action === null
                ? 'which backend serves which keys'
                : `as it would be if you ${action} ${row.id}`
            }
          >
            <Rings
              name={name}
              pool={pool}
              ids={ids}
              chosen={row.id}
              planned={planned}
              now={now}
              after={action === null ? now : sharesAfter(action)}
              isPreview={action !== null}
            />
          </Section>
        )}
        {children}
      </div>
      <BackendPanel
        key={row.id}
        target={target}
        pool={configured}
        row={row}
        isChosen={chosen !== undefined}
        backend={backend}
        health={seenOf}
        isProbed={Object.keys(seenOf.vantages).length > 0}
        preview={action}
        onPreview={(wanted) => setPreview(wanted === null ? null : { id: row.id, action: wanted })}
        situationAfter={situationAfter}
      />
    </div>
  );
}

function describe(pool: PoolDocument): string {
  const { type, key } = strategyOf(pool);
  const limits = new Set((pool.backends ?? []).map(({ maxInFlight = 0 }) => maxInFlight));
  const [limit = 0] = limits;
  const windowMs = pool.slowStart?.windowMs ?? 0;
  return [
    HASHING.includes(type) ? `${type} by ${key.join(', else ')}` : type,
    ...(windowMs > 0 ? [`slow start over ${formatTimeSpan(windowMs)}`] : []),
    ...(limits.size === 1 && limit > 0
      ? [`concurrency limit of ${formatInteger(limit)} per backend and isolate`]
      : []),
  ].join(', ');
}

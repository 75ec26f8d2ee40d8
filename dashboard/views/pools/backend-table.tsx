// The backends of one pool, worst first: state, actual and configured traffic share, latency and failures.

import type { Stats } from '../../../core/control-plane/api/telemetry.ts';
import { useNow } from '../../api/hooks.ts';
import { linkTo } from '../../browser/route.ts';
import { useBackendFilter } from '../../parts/backend-filter.tsx';
import { type BackendRow, nameOf } from '../../parts/backend-rows.ts';
import { State } from '../../parts/backend-state.tsx';
import { Section } from '../../parts/section.tsx';
import { useShown } from '../../parts/show-all.tsx';
import { useSteadyRows } from '../../parts/steady-rows.ts';
import { Table } from '../../parts/table.tsx';
import { formatDecimal, formatInteger, percent } from '../../words/numbers.ts';
import { clock } from '../../words/times.ts';
import { barScale, poolTraffic } from './traffic-shares.ts';

/** Of a larger pool, only this many of the worst backends are shown until the user expands the table. */
const SHOWN = 24;

export interface BackendTableProps {
  readonly rows: readonly BackendRow[];
  readonly chosen: string;
  readonly stats: Stats | null;
  /** The configured shares, by backend id. */
  readonly shares: ReadonlyMap<string, number>;
  /** When the configuration last changed, epoch ms. */
  readonly configuredAt: number;
}

export function BackendTable({ rows: all, chosen, stats, shares, configuredAt }: BackendTableProps) {
  const filter = useBackendFilter(all);
  const { table, rows } = useSteadyRows(filter.rows);
  const { shown, showAll } = useShown(rows, SHOWN, 'backends', ({ id }) => id === chosen);
  const nowMs = useNow();
  const { since: countedAt, perSecond, shares: traffic } = poolTraffic(stats, all, configuredAt);
  const period = countedAt === null ? 'last five minutes' : `shares since ${clock.moment(countedAt, nowMs)}`;
  const scale = barScale([...traffic.values(), ...shares.values()]);
  const linkOf = ({ pool, id }: BackendRow) => (
    <a class="cut" href={linkTo('pools', pool, id)} title={id} aria-current={id === chosen || undefined}>
      {id}
    </a>
  );
  const shareOf = ({ id }: BackendRow) => {
    const share = traffic.size === 0 ? null : (traffic.get(id) ?? 0);
    return (
      <>
        {share !== null && <Bar filled={share / scale} tick={(shares.get(id) ?? 0) / scale} />}
        <span class="share">{percent(share)}</span>
      </>
    );
  };
  return (
    <Section title="Backends" note={`${formatDecimal(perSecond)} requests/s, ${period}`}>
      {filter.controls}
      {traffic.size > 0 && (
        <p class="soft small wide bar-legend">
          Bar: share of the pool's requests, from 0 to {percent(scale)}. Tick: configured share.
        </p>
      )}
      <Table
        rows={shown}
        tableRef={table}
        keyOf={nameOf}
        classOf={({ id, isProblem }) => `${id === chosen ? 'on' : ''} ${isProblem ? 'strong' : ''}`}
        columns={[
          ['Backend', linkOf, 'named'],
          ['State', ({ state }) => <State state={state} />, ''],
          ['Since', ({ since }) => (since === null ? '–' : clock.moment(since, nowMs)), 'wide whole'],
          ['Share', shareOf],
          ['Configured', ({ id }) => percent(shares.get(id) ?? 0), 'num wide'],
          ['p99 ms', ({ p99Ms }) => formatDecimal(p99Ms), 'num wide'],
          [
            'Failed',
            (row) => (row.failedRatio === 0 ? <span class="soft">0</span> : percent(row.failedRatio)),
          ],
          ['In flight', ({ inFlight }) => formatInteger(inFlight), 'num wide'],
        ]}
      />
      {showAll}
    </Section>
  );
}

function Bar({ filled, tick }: { readonly filled: number; readonly tick: number }) {
  return (
    <span class="bar wide" aria-hidden="true">
      <i style={{ width: `${100 * filled}%` }} />
      <s style={{ left: `${100 * tick}%` }} />
    </span>
  );
}

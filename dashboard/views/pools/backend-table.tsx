// The backends of one pool, worst first: state, actual and configured traffic share, latency and failures.
import type { Stats } from '../../../core/api/telemetry.ts';
import { useNow } from '../../api/hooks.ts';
import { linkTo } from '../../browser/route.ts';
import { useBackendFilter } from '../../parts/backend-filter.tsx';
import { type BackendRow, nameOf } from '../../parts/backend-rows.ts';
import { State } from '../../parts/backend-state.tsx';
import { Section } from '../../parts/section.tsx';
import { useShown } from '../../parts/show-all.tsx';
import { useSteadyRows } from '../../parts/steady-rows.ts';
import { formatDecimal, formatInteger, percent } from '../../words/numbers.ts';
import { WallClock } from '../../words/times.ts';
import { barScale, trafficShares } from './traffic-shares.ts';

const clock = new WallClock();
/** Of a larger pool, only this many of the worst backends are shown until the user expands the table. */
const SHOWN = 24;

export interface BackendTableProps {
  readonly rows: readonly BackendRow[];
  readonly chosen: string;
  readonly stats: Stats | null;
  /** The configured shares, by backend id. */
  readonly shares: ReadonlyMap<string, number>;
}

export function BackendTable({ rows: all, chosen, stats, shares }: BackendTableProps) {
  const filter = useBackendFilter(all);
  const { table, rows } = useSteadyRows(filter.rows);
  const { shown, showAll } = useShown(rows, SHOWN, 'backends', ({ id }) => id === chosen);
  const nowMs = useNow();
  const traffic = trafficShares(stats, all[0]?.pool ?? '');
  const scale = barScale([...traffic.values(), ...shares.values()]);
  return (
    <Section
      title="Backends"
      note={`${formatDecimal(sum(all.map(({ perSecond }) => perSecond)))} requests/s`}
    >
      {filter.controls}
      {traffic.size > 0 && (
        <p class="soft small wide bar-legend">
          Bar: share of the pool's requests in the last minute, from 0 to {percent(scale)}. Tick: configured
          share.
        </p>
      )}
      <table ref={table}>
        <thead>
          <tr>
            <th>Backend</th>
            <th>State</th>
            <th class="wide">Since</th>
            <th class="num">Traffic share</th>
            <th class="num wide">Configured</th>
            <th class="num wide">p99 ms</th>
            <th class="num">Failed</th>
            <th class="num wide">In flight</th>
          </tr>
        </thead>
        <tbody>
          {shown.map((row) => (
            <Backend
              key={nameOf(row)}
              row={row}
              isChosen={row.id === chosen}
              share={traffic.size === 0 ? null : (traffic.get(row.id) ?? 0)}
              scale={scale}
              configured={shares.get(row.id) ?? 0}
              nowMs={nowMs}
            />
          ))}
        </tbody>
      </table>
      {showAll}
    </Section>
  );
}

interface BackendProps {
  readonly row: BackendRow;
  readonly isChosen: boolean;
  /** null while the pool has no requests. */
  readonly share: number | null;
  readonly configured: number;
  /** The share that fills a bar. */
  readonly scale: number;
  readonly nowMs: number;
}

function Backend({ row, isChosen, share, configured, scale, nowMs }: BackendProps) {
  const { pool, id, state, since, isProblem, p99Ms, failedRatio, inFlight } = row;
  return (
    <tr class={`${isChosen ? 'on' : ''} ${isProblem ? 'strong' : ''}`}>
      <th scope="row" class="named">
        <a
          class="cut"
          href={linkTo('pools', pool, id)}
          title={id}
          {...(isChosen ? { 'aria-current': 'true' } : {})}
        >
          {id}
        </a>
      </th>
      <td>
        <State state={state} />
      </td>
      <td class="wide whole">{since === null ? '–' : clock.moment(since, nowMs)}</td>
      <td class="num">
        {share !== null && <Bar filled={share / scale} tick={configured / scale} />}
        <span class="share">{percent(share)}</span>
      </td>
      <td class="num wide">{percent(configured)}</td>
      <td class="num wide">{formatDecimal(p99Ms)}</td>
      <td class="num">{failedRatio === 0 ? <span class="soft">0</span> : percent(failedRatio)}</td>
      <td class="num wide">{formatInteger(inFlight)}</td>
    </tr>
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

/** null where nothing is known. */
function sum(values: readonly (number | null)[]): number | null {
  const known = values.filter((value) => value !== null);
  return known.length === 0 ? null : known.reduce((total, value) => total + value, 0);
}

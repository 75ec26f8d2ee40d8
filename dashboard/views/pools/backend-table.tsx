// The backends of one pool, worst first: state, share of the traffic beside the configured one, and how they do.
import { useState } from 'preact/hooks';
import type { Stats } from '../../../core/api/telemetry.ts';
import { useNow } from '../../api/hooks.ts';
import { linkTo } from '../../browser/route.ts';
import { type BackendRow, nameOf } from '../../parts/backend-rows.ts';
import { State } from '../../parts/backend-state.tsx';
import { Section } from '../../parts/section.tsx';
import { useSteadyRows } from '../../parts/steady-rows.ts';
import { figuresOf, own } from '../../plots/series.ts';
import { few, percent, whole } from '../../words/numbers.ts';
import { WallClock } from '../../words/times.ts';

const clock = new WallClock();
/** Of the last minute. */
const TENS = 6;
/** Of more backends, the worst ones; a click shows the others. */
const SHOWN = 24;

export interface BackendTableProps {
  readonly rows: readonly BackendRow[];
  readonly chosen: string;
  readonly stats: Stats | null;
  /** As configured, by backend id. */
  readonly shares: ReadonlyMap<string, number>;
}

export function BackendTable({ rows: all, chosen, stats, shares }: BackendTableProps) {
  const { table, rows } = useSteadyRows(all);
  const [isWhole, setWhole] = useState(false);
  const nowMs = useNow();
  const shown = isWhole ? rows : rows.filter(({ id }, place) => place < SHOWN || id === chosen);
  return (
    <Section title="Backends" note={`${few(sum(all.map(({ perSecond }) => perSecond)))} requests/s`}>
      <table ref={table}>
        <thead>
          <tr>
            <th>Backend</th>
            <th>State</th>
            <th class="wide">Since</th>
            <th class="num">Share of traffic</th>
            <th class="num wide">Configured</th>
            <th class="num">p99 ms</th>
            <th class="num wide">Failed</th>
            <th class="num wide">In flight</th>
          </tr>
        </thead>
        <tbody>
          {shown.map((row) => (
            <Backend
              key={nameOf(row)}
              row={row}
              isChosen={row.id === chosen}
              share={shareOfTraffic(stats, row)}
              configured={shares.get(row.id) ?? 0}
              nowMs={nowMs}
            />
          ))}
        </tbody>
      </table>
      {shown.length < rows.length && (
        <button type="button" class="plain" onClick={() => setWhole(true)}>
          Show all {whole(rows.length)}
        </button>
      )}
    </Section>
  );
}

interface BackendProps {
  readonly row: BackendRow;
  readonly isChosen: boolean;
  /** null while the pool has no requests. */
  readonly share: number | null;
  readonly configured: number;
  readonly nowMs: number;
}

function Backend({ row, isChosen, share, configured, nowMs }: BackendProps) {
  const { pool, id, state, since, isTrouble, p99Ms, failedRatio, inFlight } = row;
  return (
    <tr class={`${isChosen ? 'on' : ''} ${isTrouble ? 'strong' : ''}`}>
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
        {share !== null && <Bar share={share} configured={configured} />}
        {percent(share)}
      </td>
      <td class="num wide">{percent(configured)}</td>
      <td class="num">{few(p99Ms)}</td>
      <td class="num wide">{failedRatio === 0 ? <span class="soft">0</span> : percent(failedRatio)}</td>
      <td class="num wide">{whole(inFlight)}</td>
    </tr>
  );
}

/** Full at twice the configured share; a mark stands at the configured share. */
function Bar({ share, configured }: { readonly share: number; readonly configured: number }) {
  const most = Math.max(2 * configured, share, 0.01);
  return (
    <span class="bar wide" aria-hidden="true">
      <i style={{ width: `${(100 * share) / most}%` }} />
      <s style={{ left: `${(100 * configured) / most}%` }} />
    </span>
  );
}

/** Of the pool's requests in the last minute; null while there were none. */
function shareOfTraffic(stats: Stats | null, { pool, id }: BackendRow): number | null {
  const tens = stats?.tens?.slice(-TENS) ?? [];
  const all = sum(
    tens.flatMap((ten) => Object.values(own(ten.backends, pool) ?? {}).map(({ attempts }) => attempts)),
  );
  if (!all) return null;
  return (sum(tens.map((ten) => figuresOf(ten, pool, id)?.attempts ?? 0)) ?? 0) / all;
}

/** null where nothing is known. */
function sum(values: readonly (number | null)[]): number | null {
  const known = values.filter((value) => value !== null);
  return known.length === 0 ? null : known.reduce((total, value) => total + value, 0);
}

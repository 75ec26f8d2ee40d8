// The search field and the state selector above a table of many backends.
import { useMemo, useState } from 'preact/hooks';
import { config } from '../api/feeds.ts';
import { useFeed } from '../api/hooks.ts';
import { formatInteger } from '../words/numbers.ts';
import { type BackendRow, nameOf } from './backend-rows.ts';
import { type BackendFilter, countByState, filterBackends, NO_FILTER } from './filter-backends.ts';

/** Fewer backends need no filter. */
const FILTERED_MIN = 10;

export function useBackendFilter(all: readonly BackendRow[]) {
  const [filter, setFilter] = useState(NO_FILTER);
  const pools = useFeed(config).value?.config.pools;
  const urls = useMemo(
    () =>
      new Map(
        Object.entries(pools ?? {}).flatMap(([pool, { backends = [] }]) =>
          backends.map(({ id, url }) => [nameOf({ pool, id }), url] as const),
        ),
      ),
    [pools],
  );
  const isActive = filter.text.trim() !== '' || filter.state !== '';
  const rows = filterBackends(all, filter, (row) => urls.get(nameOf(row)) ?? '');
  const counts = countByState(all);
  // The chosen state stays in the list when its last backend leaves it.
  if (filter.state !== '' && !counts.has(filter.state)) counts.set(filter.state, 0);
  const controls = (isActive || all.length >= FILTERED_MIN) && (
    <div class="form filter">
      <input
        class="grow"
        type="search"
        aria-label="Filter backends"
        placeholder="Filter by name or URL"
        value={filter.text}
        onInput={(event) => setFilter({ ...filter, text: event.currentTarget.value })}
      />
      <select
        aria-label="Filter by state"
        value={filter.state}
        onChange={(event) =>
          setFilter({ ...filter, state: event.currentTarget.value as BackendFilter['state'] })
        }
      >
        <option value="">All states ({formatInteger(all.length)})</option>
        {[...counts].map(([state, backends]) => (
          <option key={state} value={state}>
            {state} ({formatInteger(backends)})
          </option>
        ))}
      </select>
      <span class="soft" role="status">
        {isActive && `${formatInteger(rows.length)} of ${formatInteger(all.length)} match`}
      </span>
    </div>
  );
  return { rows, isActive, controls };
}

// Narrows a table of backends by text and state.
import { type BackendRow, type BackendState, nameOf } from './backend-rows.ts';

export interface BackendFilter {
  readonly text: string;
  readonly state: BackendState | '';
}

export const NO_FILTER: BackendFilter = { text: '', state: '' };

/** Every word must occur in the pool, the id or the URL, in any case. */
export function filterBackends(
  rows: readonly BackendRow[],
  { text, state }: BackendFilter,
  urlOf: (row: BackendRow) => string,
): BackendRow[] {
  const words = text
    .toLowerCase()
    .split(/\s+/)
    .filter((word) => word !== '');
  return rows.filter((row) => {
    if (state !== '' && row.state !== state) return false;
    return words.every((word) => `${nameOf(row)} ${urlOf(row)}`.toLowerCase().includes(word));
  });
}

/** In the order of the rows. */
export function countByState(rows: readonly BackendRow[]): Map<BackendState, number> {
  const counts = new Map<BackendState, number>();
  for (const { state } of rows) counts.set(state, (counts.get(state) ?? 0) + 1);
  return counts;
}

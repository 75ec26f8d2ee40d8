// Shortens the Overview's backend table by collapsing the backends of a large pool into one counted row per state. The
// first few in any state but healthy or unchecked keep their own rows, so that problems stay visible.
import type { BackendRow, BackendState } from '../../parts/backend-rows.ts';

/** A pool with at most this many backends is not folded. */
const UNFOLDED_MAX = 12;
const EACH_STATE_MAX = 3;

export type FoldedRow =
  | { readonly type: 'backend'; readonly pool: string; readonly row: BackendRow }
  | {
      readonly type: 'folded';
      readonly pool: string;
      readonly state: BackendState;
      readonly count: number;
      /** True if other backends in this state have their own rows. */
      readonly isRemainder: boolean;
    };

export function foldBackends(rows: readonly BackendRow[]): FoldedRow[] {
  return [...Map.groupBy(rows, (row) => row.pool)].flatMap(([pool, ofPool]) => {
    const single = (row: BackendRow): FoldedRow => ({ type: 'backend', pool, row });
    if (ofPool.length <= UNFOLDED_MAX) return ofPool.map(single);
    return [...Map.groupBy(ofPool, (row) => row.state)].flatMap(([state, same]): FoldedRow[] => {
      const shown = state === 'healthy' || state === 'unchecked' ? 0 : EACH_STATE_MAX;
      if (same.length <= shown + 1) return same.map(single);
      const folded = {
        type: 'folded',
        pool,
        state,
        count: same.length - shown,
        isRemainder: shown > 0,
      } as const;
      return [...same.slice(0, shown).map(single), folded];
    });
  });
}

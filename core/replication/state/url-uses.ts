// What a primary remembers of each URL, so that the purge after a write, such as a POST, costs little if nothing is cached.
//
// - The purge is not logged if the URL has no row, and every fill token that was ever issued for it is refused already.
// - The purge need not be announced to other edges if none of them can have a usable copy, or a recent fetch.
//
// Only this instance knows which tokens it has issued. So it assumes that every URL was used just before it took office.
import { hashKey } from '../../ring/key-hash.ts';
import type { UrlUse } from './client-requests.ts';
import type { LogItem } from './log-entry.ts';
import { readRowHeads, readTombstone } from './overlay.ts';
import type { PrimaryState } from './primary-state.ts';
import { isPlannedPurge } from './purge-scope.ts';
import type { Step } from './step.ts';
import { strictAfterMs } from './strict-purge.ts';
import { isNewer } from './viewstamp.ts';

/** Limits the memory. URLs that share a slot only cause each other needless purges. */
const SLOTS = 16_384;

const slotOf = (key: string): number => hashKey(key) % SLOTS;

/** Call it when a fill token is issued for the URL, or one of its rows is removed. */
export function recordUse({ state, nowMs }: Step, { urlUses }: PrimaryState, key: string, isToken: boolean) {
  const slot = slotOf(key);
  const { tokenOp = 0, count = 0 } = urlUses.get(slot) ?? {};
  urlUses.set(slot, { tokenOp: isToken ? state.log.last.op : tokenOp, at: nowMs, count: count + 1 });
}

/** Null for other commands. An operator's purge is always logged, since it must also reach the copies of lost rows. */
export function invalidatedKeyOf(item: LogItem): string | null {
  const { command } = item;
  if (command.type !== 'purge' || command.soft === true || isPlannedPurge(item)) return null;
  return command.selector.type === 'url' ? command.selector.key : null;
}

/** True if a purge of the URL would change nothing. The caller must confirm that this replica is still the primary. */
export function isPurgeNeedless({ state, store }: Step, primary: PrimaryState, key: string): boolean {
  const { overlay, head, view } = state;
  const newestToken = {
    view,
    op: Math.max(primary.recoverTo, primary.urlUses.get(slotOf(key))?.tokenOp ?? 0),
  };
  const refusesAll =
    isNewer(head.fillFloor, newestToken) ||
    isNewer(readTombstone(overlay, store, key)?.stamp ?? newestToken, newestToken);
  return refusesAll && readRowHeads(overlay, store, key).length === 0;
}

/** For the reply to the purge of a URL, which has no row now. `boundMs`: the longest that a copy lasts. */
export function describeUse(
  { state, nowMs }: Step,
  primary: PrimaryState,
  key: string,
  boundMs: number,
): UrlUse {
  const { at = primary.tookOfficeAt, count = 0 } = primary.urlUses.get(slotOf(key)) ?? {};
  const copyMs = strictAfterMs(boundMs);
  return { lastUse: `${state.nonce}.${state.view}.${count}`, isCopyless: nowMs - at > copyMs, copyMs };
}

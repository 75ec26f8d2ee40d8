// Applies purges and garbage-collects their stamps. A purge writes one stamp (its log position) for its scope, such as
// a tag or prefix, and touches no row. From then on, older rows are unusable (hard) or stale (soft), and fills whose
// fetch began before the stamp are refused. A hard purge of one URL removes its few rows at once instead, and leaves a
// tombstone.
//
// Exactly once: the stamp's row also remembers the request ids of its purges. So a purge costs one row, without another
// one (two, with the index) in the table of request ids. They are deleted with the stamp, after ten minutes at the
// earliest. A purge that is still being repeated then has not been confirmed, and also covers what was stored since.
//
// Garbage collection: in the background, the primary scans the rows and proposes a `discard` for each useless one
// (softly purged rows: a day later). When none is left, `floor` deletes the stamps. A fill whose fetch began before the
// purge would then find no stamp, so tokens older than the floor are refused. The floor does not make older rows
// unusable: it only says that no purged row is left.

import { marksOfPurge } from '../state/change-marks.ts';
import type { Command, CommandOf, CommandResult } from '../state/commands.ts';
import { recordChange } from '../state/copies.ts';
import { mixHash } from '../state/digest.ts';
import type { ApplyPoint } from '../state/log-entry.ts';
import { updateMaintenance } from '../state/maintenance-record.ts';
import { deleteInvalidations, readInvalidation, setInvalidation } from '../state/overlay.ts';
import { isPlannedPurge, scopeOf } from '../state/purge-scope.ts';
import type { Step } from '../state/step.ts';
import type { PurgeStamp } from '../state/store.ts';
import { isNewer, type Viewstamp } from '../state/viewstamp.ts';
import { removeAll } from './apply-removal.ts';

type Purge = CommandOf<'purge'>;

/** Most request ids that one scope remembers. If an older purge is repeated, it also purges what was stored since. */
const REQUEST_IDS_MAX = 32;

/**
 * Whether the command writes a purge stamp. A repeated purge is then recognised by the stamp's row, without a row of
 * its own.
 */
export function leavesStamp(command: Command): boolean {
  if (command.type === 'take')
    return command.page.purged.length > 0 || (command.page.isFirst && command.after > 0);
  return command.type === 'purge' && (command.selector.type !== 'url' || command.soft === true);
}

export function applyPurge(step: Step, point: ApplyPoint, reqId: string, command: Purge): CommandResult {
  const { selector } = command;
  if (selector.type === 'url' && command.soft !== true) {
    // An operator's purge must also reach the copies of a row that a rollback or an earlier release has silently removed.
    removeAll(step, point, selector.key, isPlannedPurge({ reqId }));
    return { type: 'purged' };
  }
  const { overlay, head } = step.state;
  const scope = scopeOf(selector);
  const known = readInvalidation(overlay, step.store, scope);
  const reqIds = known?.reqIds ?? [];
  if (reqId !== '' && reqIds.includes(reqId)) return { type: 'purged' };

  recordChange(step, point, marksOfPurge(selector));
  if (step.state.maintenance.purgedT === null) updateMaintenance(step.state, { purgedT: point.t });
  const stamp: PurgeStamp = { ...point.stamp, item: point.item, t: point.t };
  setInvalidation(overlay, {
    scope,
    hard: command.soft === true ? (known?.hard ?? null) : stamp,
    soft: command.soft === true ? stamp : (known?.soft ?? null),
    reqIds: reqId === '' ? reqIds : [...reqIds, reqId].slice(-REQUEST_IDS_MAX),
  });
  const kind = command.soft === true ? 'soft' : 'hard';
  head.stateHash = mixHash(head.stateHash, `${kind} ${scope} ${stamp.view}.${stamp.op}.${stamp.item}`);
  return { type: 'purged' };
}

/**
 * Deletes purge stamps up to `upTo`, but never beyond the fill floor: fills whose tokens are still valid must find the
 * stamps.
 */
export function applyFloor(step: Step, point: ApplyPoint, { upTo, t }: CommandOf<'floor'>): CommandResult {
  const { state } = step;
  const { head, overlay } = state;
  const floor: Viewstamp = isNewer(upTo, head.fillFloor) ? head.fillFloor : upTo;
  if (isNewer(floor, state.floor)) state.floor = floor;
  // A clock that was set back must not restore what an earlier floor has deleted.
  const before = overlay.forgotten?.beforeT ?? 0;
  deleteInvalidations(overlay, { upTo: state.floor, beforeT: Math.max(before, Math.min(t, point.t)) });
  overlay.floor = state.floor;
  head.stateHash = mixHash(head.stateHash, `floor ${state.floor.view}.${state.floor.op}`);
  return { type: 'done' };
}

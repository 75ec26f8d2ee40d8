// Applies the commands of a handover, the migration of key-value data during resharding. A new target group, still
// closed to clients, imports pages (`take`) from the source groups and then opens; the sources are sealed (they reject
// clients) before the last page. The resize driver may repeat any command, or send it long after another driver has
// replaced it.

import type {
  CarriedEntry,
  Command,
  CommandOf,
  CommandResult,
  HandoverCommand,
  Intake,
} from '../state/commands.ts';
import { mixHash } from '../state/digest.ts';
import { generationOf, leadToReach } from '../state/fence.ts';
import { hasMoved, isClosed, OPEN, SEAL, type Seal, sealOf } from '../state/gate.ts';
import type { ApplyPoint } from '../state/log-entry.ts';
import { updateMaintenance } from '../state/maintenance-record.ts';
import { readRowHead, setDedupe, setInvalidation } from '../state/overlay.ts';
import { carriedScope, EVERY_KV_ENTRY } from '../state/purge-scope.ts';
import { type RecordKind, readRecord, readRecords, setRecord } from '../state/records.ts';
import { rowBytes } from '../state/sizes.ts';
import type { Step } from '../state/step.ts';
import { OUTCOME, outcomeDueT } from '../transactions/outcomes.ts';
import { expectOverdue } from '../transactions/overdue.ts';
import { removeRow, storeRow } from './rows.ts';

/** The progress of the import, keyed by source shard. */
export const INTAKE: RecordKind<Intake> = 'intake';

export const NO_INTAKE: Intake = { pages: 0, cursor: null, final: 0, fence: 0 };

const DONE: CommandResult = { type: 'done' };

/** Whether the group, in its current state, rejects the command with `moved`. */
export function isRejectedAsMoved(step: Step, command: Command): boolean {
  return 'isLoaded' in command ? !isClosed(step) : isForClients(command) && hasMoved(step);
}

/** Whether a group that is sealed or closed refuses the command. */
export function isForClients({ type }: Command): boolean {
  switch (type) {
    case 'put':
    case 'delete':
    case 'touch':
    case 'increment':
    case 'atomic':
    case 'fill':
    case 'purge':
      return true;
    default:
      return false;
  }
}

export function applyHandover(step: Step, point: ApplyPoint, command: HandoverCommand): CommandResult {
  // Small writes keep the thread free, and a replica that boots must know at once whether it serves.
  step.flush = true;
  const seal = sealOf(step);
  switch (command.type) {
    case 'take':
      return { type: 'taken', intake: applyTake(step, point, command) };
    case 'seal': {
      const { attempt } = command;
      if (attempt <= seal.lifted || attempt <= seal.attempt) return DONE;
      // An attempt begins only when all earlier ones are cancelled.
      return setSeal(step, { attempt, lifted: attempt - 1 });
    }
    case 'unseal': {
      const lifted = Math.max(seal.lifted, command.attempt);
      return seal.attempt > lifted ? DONE : setSeal(step, { attempt: 0, lifted });
    }
    case 'open':
      return applyOpen(step, point);
    case 'retire':
      return seal.attempt > 0 ? setSeal(step, { ...seal, isRetired: true }) : DONE;
  }
}

function setSeal(step: Step, seal: Seal): CommandResult {
  setRecord(step, SEAL, '', seal);
  return DONE;
}

function applyOpen(step: Step, point: ApplyPoint): CommandResult {
  if (!isClosed(step)) return DONE;
  const { head, identity } = step.state;
  const ceiling = Math.max(0, ...[...readRecords(step, INTAKE).values()].map(({ fence }) => fence));
  const leadMs = leadToReach(ceiling, identity.groupId, point.t);
  if (leadMs > 0) head.etagLeadMs = leadMs;
  head.timedFrom ||= point.stamp.op;
  head.stateHash = mixHash(head.stateHash, `open ${leadMs}`);
  setRecord(step, OPEN, '', {});
  return DONE;
}

function applyTake(step: Step, point: ApplyPoint, { source, after, page }: CommandOf<'take'>): Intake {
  const { overlay, identity } = step.state;
  const before = readRecord(step, INTAKE, String(source)) ?? NO_INTAKE;
  if (!isClosed(step) || after !== before.pages) return before;
  // The attempt may be published already, so nothing changes until the source knows that it is cancelled.
  if (page.lifted < before.final) return before;
  for (const scope of page.isFirst && after > 0 ? [EVERY_KV_ENTRY] : page.purged) {
    purgeCarriedEntries(step, point, carriedScope(scope, source));
  }
  for (const key of page.gone) {
    const row = readRowHead(overlay, step.store, { key, variant: '' });
    if (row !== undefined) removeRow(step, row);
  }
  for (const entry of page.pairs) storeCarriedEntry(step, point, source, entry);
  const isSameGeneration = page.generation === generationOf(identity.groupId);
  for (const request of page.requests) {
    const result = isSameGeneration ? request.result : withGeneration(page.generation, request.result);
    setDedupe(overlay, { ...request, result, op: point.stamp.op, t: point.t });
  }
  for (const { attempt, mapEpoch, parts } of page.committed ?? []) {
    const outcome = { parts, mapEpoch, deadline: point.t, t: point.t };
    setRecord(step, OUTCOME, attempt, outcome);
    expectOverdue(step, outcomeDueT(outcome));
  }
  const { cursor, final, fence } = page;
  const intake = { pages: after + 1, cursor, final, fence: Math.max(fence, before.fence) };
  setRecord(step, INTAKE, String(source), intake);
  return intake;
}

/** The stamp has the same position as this page's own entries, so it does not purge them. */
function purgeCarriedEntries({ state }: Step, { stamp, item, t }: ApplyPoint, scope: string): void {
  if (state.maintenance.purgedT === null) updateMaintenance(state, { purgedT: t });
  setInvalidation(state.overlay, { scope, hard: { ...stamp, item, t }, soft: null, reqIds: [] });
  state.head.stateHash = mixHash(state.head.stateHash, `hard ${scope} ${stamp.op}.${item}`);
}

function storeCarriedEntry(step: Step, point: ApplyPoint, source: number, entry: CarriedEntry): void {
  const { key, value, tags, leftMs, isHeld, etag, generation } = entry;
  const address = { key, variant: '' };
  storeRow(step, {
    ...address,
    viewstamp: point.stamp,
    item: point.item,
    born: point.stamp,
    writtenAt: Math.min(entry.writtenAt, point.t),
    expireAt: leftMs === null ? null : point.t + leftMs,
    tags,
    bytes: rowBytes(address, value),
    value,
    ...(isHeld && { isHeld }),
    carried: { etag, generation, source },
  });
}

/** The result, with the generation that its fencing tokens had where it was first given. */
export function withGeneration(generation: number, result: CommandResult): CommandResult {
  switch (result.type) {
    case 'stored':
    case 'incremented':
    case 'touched':
      return { generation, ...result };
    case 'all-done':
      return { ...result, results: result.results.map((one) => withGeneration(generation, one)) };
    default:
      return result;
  }
}

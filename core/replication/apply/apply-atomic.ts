// Several writes as one command: all take effect, or none does. Each write has its own key, so their order does not
// matter, and it is enough to check all of them against the state before.

import type { CommandOf, CommandResult, EntryWrite } from '../state/commands.ts';
import type { ApplyPoint } from '../state/log-entry.ts';
import { rowBytes } from '../state/sizes.ts';
import type { Step } from '../state/step.ts';
import { applyIncrement, computeIncrement } from './apply-increment.ts';
import { applyPut, conditionFailure, expiryOf, keptBytesOf } from './apply-put.ts';
import { applyDelete } from './apply-removal.ts';
import { applyTouch } from './apply-touch.ts';
import { isKept, liveRow } from './rows.ts';

export function applyAtomic(step: Step, point: ApplyPoint, { writes }: CommandOf<'atomic'>): CommandResult {
  const { failure } = checkAtomic(step, point, writes);
  if (failure !== null) return failure;
  return { type: 'all-done', results: writes.map((write) => applyWrite(step, point, write)) };
}

/** Returns the first write that would fail, or else by how much the non-evictable data would grow. Changes nothing. */
export function checkAtomic(
  step: Step,
  point: ApplyPoint,
  writes: readonly EntryWrite[],
): { readonly failure: CommandResult | null; readonly grownBy: number } {
  const refuse = (at: number, result: CommandResult) => ({
    failure: { type: 'none-done', at, result } as const,
    grownBy: 0,
  });
  let keptBytes = step.state.head.kvKeptBytes;
  for (const [at, write] of writes.entries()) {
    const checked = checkWrite(step, point, write);
    if (checked.failure !== null) return refuse(at, checked.failure);
    keptBytes += checked.grownBy;
    if (checked.grownBy > 0 && keptBytes > step.state.limits.kvBytesMax) {
      return refuse(at, { type: 'full' });
    }
  }
  return { failure: null, grownBy: keptBytes - step.state.head.kvKeptBytes };
}

/** Returns why the write would fail, if it would, and by how much the non-evictable data would grow. */
function checkWrite(
  step: Step,
  point: ApplyPoint,
  write: EntryWrite,
): { readonly failure: CommandResult | null; readonly grownBy: number } {
  const address = { key: write.key, variant: '' };
  const before = keptBytesOf(step, address);
  if (write.type === 'increment') {
    const made = computeIncrement(step, point, write);
    if (made.type !== 'row') return { failure: made, grownBy: 0 };
    return { failure: null, grownBy: (isKept(made.row) ? made.row.bytes : 0) - before };
  }
  const existing = liveRow(step, write.key, '', point.t);
  const failure = conditionFailure(step, write, existing);
  if (write.type === 'touch') {
    if (write.ttlMs === 'keep' || existing?.isHeld) return { failure, grownBy: 0 };
    return { failure, grownBy: (write.ttlMs === null ? (existing?.bytes ?? 0) : 0) - before };
  }
  const willStay = write.type === 'put' && isKept(expiryOf(point, write, existing));
  return { failure, grownBy: (willStay ? rowBytes(address, write.value) : 0) - before };
}

export function applyWrite(step: Step, point: ApplyPoint, write: EntryWrite): CommandResult {
  switch (write.type) {
    case 'put':
      return applyPut(step, point, write);
    case 'touch':
      return applyTouch(step, point, write);
    case 'increment':
      return applyIncrement(step, point, write);
    case 'delete':
      return applyDelete(step, point, write);
  }
}

// Applies `cede`: during resharding, a replica group gives up the cached responses of the hash slots below `upTo`,
// before any shard map routes them to another group. From then on purges of those URLs go there, so this group must
// never serve or store them again. The rows stay for downloads in progress.
import { CEDED, cededUpTo, hasCeded } from '../state/ceded.ts';
import { marksOfPurge } from '../state/change-marks.ts';
import type { Command, CommandResult } from '../state/commands.ts';
import { recordChange } from '../state/copies.ts';
import type { ApplyPoint } from '../state/log-entry.ts';
import { setRecord } from '../state/records.ts';
import type { Step } from '../state/step.ts';

export function applyCede(step: Step, point: ApplyPoint, upTo: number): CommandResult {
  if (upTo <= cededUpTo(step)) return { type: 'done' };
  setRecord(step, CEDED, '', { upTo });
  // Replies about other slots would keep revalidating the edges' copies, and no change mark names a slot, so all copies
  // are invalidated.
  recordChange(step, point, marksOfPurge({ type: 'all' }));
  step.flush = true;
  return { type: 'done' };
}

/**
 * Whether the command fills or purges a URL that was ceded. Purges by tag, by prefix and of everything go to old and
 * new groups alike.
 */
export function isForCededKey(step: Step, command: Command): boolean {
  if (command.type === 'fill') return hasCeded(step, command.key);
  return command.type === 'purge' && command.selector.type === 'url' && hasCeded(step, command.selector.key);
}

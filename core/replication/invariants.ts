// What must be true of one replica after every step. (The simulator checks what must be true of the group.) All
// checks are O(1), so the product runs them too: stopping is better than continuing from an impossible state.
import { assert } from './state/assert.ts';
import type { ReplicaState } from './state/replica-state.ts';

/** Housekeeping is queued even if the queue is full, but only one round of each kind. */
const OWN_COMMANDS_MAX = 1_024;

export function assertInvariants(state: ReplicaState): void {
  const { head, log, limits, primary, overlay } = state;
  assert(head.applied === head.commit, () => `commit is ${head.commit}, but applied is ${head.applied}`);
  assert(head.commit <= log.last.op, () => `commit ${head.commit} lies beyond the log's end ${log.last.op}`);
  assert(log.before.op <= head.applied, () => `ops to ${log.before.op} are cut, ${head.applied} are applied`);
  assert(log.last.view <= state.view, () => `the log's view ${log.last.view} is above view ${state.view}`);
  const end = log.tail.at(-1)?.entry.op ?? log.last.op;
  assert(end === log.last.op, () => `the log ends at ${log.last.op}, in memory at ${end}`);
  assert(
    head.httpBytes >= 0 && head.kvKeptBytes >= 0 && head.kvBytes >= head.kvKeptBytes && head.entries >= 0,
    () => 'a total of rows is negative',
  );
  assert(
    overlay.ops > 0 || overlay.changes === 0,
    () => 'the overlay holds rows that no applied op accounts for',
  );
  if (primary === null) return;
  const inFlight = log.last.op - Math.max(head.commit, primary.recoverTo);
  assert(
    inFlight <= limits.windowMax,
    () => `${inFlight} entries are in flight, at most ${limits.windowMax}`,
  );
  assert(
    primary.pendingCount <= limits.queueMax + OWN_COMMANDS_MAX,
    () => `${primary.pendingCount} commands are pending, at most ${limits.queueMax}`,
  );
  for (const peer of primary.peers) {
    assert(
      peer.verified <= log.last.op && peer.commit <= log.last.op && peer.next <= log.last.op + 1,
      () => `replica ${peer.replica} is at ${peer.verified}/${peer.commit}/${peer.next} of ${log.last.op}`,
    );
    assert(peer.outstanding.length <= limits.windowMax, () => `too many prepares to replica ${peer.replica}`);
  }
}

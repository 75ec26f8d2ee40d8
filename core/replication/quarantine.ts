// Detects and repairs a diverged replica by comparing state hashes. If a majority agrees on a different hash than a
// replica has, that replica's rows are wrong, whatever the cause. It is quarantined: it installs a snapshot from
// another replica, and serves nothing until then. Its log is right, so its votes still count.

import { beginInstall } from './recovery/install.ts';
import type { HashMark } from './state/messages.ts';
import type { PrimaryState } from './state/primary-state.ts';
import { quorumOf } from './state/quorum.ts';
import { type Step, send } from './state/step.ts';
import { promiseView } from './view-change/view-change.ts';

/** Notifies each replica that differs from a majority. Without a majority nothing is decided until more is known. */
export function compareHashes(step: Step, primary: PrimaryState): void {
  const { state } = step;
  const { memberId: replicaId, memberCount: replicaCount } = state.identity;
  for (const own of state.hashMarks) {
    const reported = primary.peers.flatMap(({ replica, mark }) =>
      mark?.op === own.op ? [{ replica, hash: mark.hash }] : [],
    );
    if (reported.every(({ hash }) => hash === own.hash)) continue;
    const all = [...reported, { replica: replicaId, hash: own.hash }];
    const right = all.find(
      ({ hash }) => all.filter((one) => one.hash === hash).length >= quorumOf(replicaCount),
    );
    if (right === undefined) continue;
    for (const peer of primary.peers) {
      if (peer.mark?.op !== own.op || peer.mark.hash === right.hash) continue;
      Object.assign(peer, { mark: null, mode: 'behind', outstanding: [], installSentAt: step.nowMs });
      send(step, peer.replica, { type: 'quarantine', op: own.op, hash: right.hash });
    }
    if (own.hash === right.hash) continue;
    quarantine(step, own.op);
    // A replica with a wrong state must not lead. The others follow it into the next view.
    promiseView(step, state.view + 1);
    return;
  }
}

/** Acts only if its own hash mark has another hash: a late message may be about a state that is gone. */
export function handleQuarantine(step: Step, { op, hash }: HashMark): void {
  const own = step.state.hashMarks.find((mark) => mark.op === op);
  if (own !== undefined && own.hash !== hash) quarantine(step, op);
}

function quarantine(step: Step, op: number): void {
  const { state } = step;
  const { memberId: replicaId, groupId, shard } = state.identity;
  state.hashMarks.length = 0;
  beginInstall(step, replicaId);
  step.outputs.push({
    type: 'event',
    name: 'state-differs',
    subject: groupId,
    detail: { shard, member: replicaId, op },
  });
}

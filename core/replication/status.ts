// What a replica reports about itself, for `status` and for operators. Nothing in the protocol depends on it.

import { toLocalTime } from './state/group-time.ts';
import { isAdmitted } from './state/incarnations.ts';
import { primaryOf } from './state/quorum.ts';
import { isMajorityLost, isNormal } from './state/replica-predicates.ts';
import type { ReplicaState } from './state/replica-state.ts';
import type { Viewstamp } from './state/viewstamp.ts';

export interface ReplicaStatus {
  readonly member: number;
  readonly groupId: string;
  readonly view: number;
  /** Replica id of this view's primary. */
  readonly primary: number;
  readonly role: 'primary' | 'backup';
  readonly state: 'normal' | 'recovering' | 'changing-view' | 'lost';
  /** So many replicas wait for readmission, as far as this one knows, that nothing can be committed. */
  readonly isMajorityLost: boolean;
  readonly op: number;
  readonly commit: number;
  readonly applied: number;
  readonly entries: number;
  readonly bytes: number;
  readonly stateHash: number;
  readonly logOps: number;
  readonly logBytes: number;
  /** What the primary has learnt since it booted; empty on a backup. */
  readonly backups: readonly BackupStatus[];
}

export interface BackupStatus {
  readonly member: number;
  /** `needs-snapshot`: the log no longer reaches back to where it is. `unknown`: no message since the boot. */
  readonly state: 'current' | 'lagging' | 'unreachable' | 'needs-snapshot' | 'unknown';
  /** Ops of the primary that the backup is not known to have. */
  readonly lagOps: number;
}

function describe(state: ReplicaState): ReplicaStatus['state'] {
  if (!isAdmitted(state)) return 'lost';
  if (state.joining !== null) return 'changing-view';
  return state.primary === null || isNormal(state) ? 'normal' : 'recovering';
}

export function replicaStatus(state: ReplicaState): ReplicaStatus {
  const { identity, view, head, log, primary } = state;
  return {
    member: identity.memberId,
    groupId: identity.groupId,
    view,
    primary: primaryOf(view, identity.memberCount),
    role: primary === null ? 'backup' : 'primary',
    state: describe(state),
    isMajorityLost: isMajorityLost(state),
    op: log.last.op,
    commit: head.commit,
    applied: head.applied,
    entries: head.entries,
    bytes: head.httpBytes + head.kvBytes,
    stateHash: head.stateHash,
    logOps: log.last.op - log.before.op,
    logBytes: log.bytes,
    backups: (primary?.peers ?? []).map((peer) => {
      const lagOps = log.last.op - peer.verified;
      const given = (name: BackupStatus['state']): BackupStatus => ({
        member: peer.replica,
        state: name,
        lagOps,
      });
      if (peer.mode === 'behind') return given('needs-snapshot');
      if (peer.failures > 0) return given('unreachable');
      if (lagOps === 0) return given('current');
      return given(peer.incarnation === 0 ? 'unknown' : 'lagging');
    }),
  };
}

/** What a shard reset could keep of this replica: the end of its log, with a time by its own clock. */
export function logEndIn(state: ReplicaState): { readonly last?: Viewstamp & { readonly atMs: number } } {
  const { last, lastT } = state.log;
  return state.isInstalling
    ? {}
    : { last: { view: last.view, op: last.op, atMs: Math.round(toLocalTime(state, lastT)) } };
}

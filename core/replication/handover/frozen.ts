// Handles events at a frozen replica: a survivor in a group that has lost its majority, whose data a shard reset may
// keep. Freezing is durable: the replica ignores other replicas and never votes again. So it can apply its whole log,
// beyond its known commit, where acknowledged writes may lie. From then on it only finishes its open transactions as
// instructed, and serves its state.

import { applyCommitted } from '../apply/apply.ts';
import { handlePage } from '../reads/pages.ts';
import { handleRead } from '../reads/reads.ts';
import { handleWalk } from '../reads/walk.ts';
import type { ClientReply, ClientRequest } from '../state/client-requests.ts';
import { internalItem } from '../state/command-queue.ts';
import type { CommandOf, CommandResult } from '../state/commands.ts';
import { groupTime, resumeTime } from '../state/group-time.ts';
import { updateMaintenance } from '../state/maintenance-record.ts';
import type { ReplicaEvent } from '../state/messages.ts';
import { appendToLog } from '../state/op-log.ts';
import type { ReplicaState } from '../state/replica-state.ts';
import { reply, type Step } from '../state/step.ts';
import { intentsOf, withKeys } from '../transactions/intents.ts';
import { handoverPage } from './feed-page.ts';

const MAJORITY_LOST: ClientReply = { type: 'not-ready', reason: 'majority-lost' };

export function isFrozenAt({ maintenance }: ReplicaState, event: ReplicaEvent): boolean {
  if (maintenance.isFrozen) return true;
  if (event.type === 'client') return event.request.type === 'freeze';
  return event.type === 'clients' && event.clients[0]?.request.type === 'freeze';
}

/** Replaces all other processing of a step. */
export function handleFrozen(step: Step, event: ReplicaEvent): void {
  const { state } = step;
  state.primary = null;
  resumeTime(step);
  if (!state.maintenance.isFrozen) freeze(step);
  const clients = event.type === 'client' ? [event] : event.type === 'clients' ? event.clients : [];
  for (const { id, request } of clients) handleRequest(step, id, request);
}

function freeze(step: Step): void {
  const { state } = step;
  updateMaintenance(state, { isFrozen: true });
  step.flush = true;
  if (state.isInstalling) return;
  state.head.commit = state.log.last.op;
  applyCommitted(step, () => {});
}

function handleRequest(step: Step, id: number, request: ClientRequest): void {
  if (request.type === 'page') handlePage(step, id, request);
  else if (request.type === 'walk') handleWalk(step, id, request);
  else if (request.type === 'read' && request.level === 'any') handleRead(step, id, request);
  else reply(step, id, replyFor(step, request));
}

function replyFor(step: Step, request: ClientRequest): ClientReply {
  const { state, store } = step;
  switch (request.type) {
    case 'freeze': {
      const intents = [...intentsOf(step).values()].map(({ attempt, part, home }) => ({
        attempt,
        part,
        home,
      }));
      return { type: 'frozen', last: state.isInstalling ? null : state.log.last, intents };
    }
    case 'conclude':
      return { type: 'conclude', result: conclude(step, request.command) };
    case 'feed':
      return handoverPage(step, request.cursor) ?? { type: 'not-ready', reason: 'behind' };
    case 'chunk':
      return { type: 'chunk', bytes: store.chunk(request.hash) ?? null };
    default:
      return MAJORITY_LOST;
  }
}

/**
 * Logs and applies one command locally. The entry has the view of the last one, so this log's rank among the other
 * replicas' logs does not change.
 */
function conclude(step: Step, given: CommandOf<'settle' | 'finish'>): CommandResult {
  const { state, nowMs } = step;
  const { last, lastT } = state.log;
  const command = given.type === 'finish' ? withKeys(step, given) : given;
  const t = Math.max(lastT + 1, groupTime(state, nowMs));
  appendToLog(step, [{ op: last.op + 1, view: last.view, t, items: [internalItem(command).item] }]);
  state.head.commit = last.op + 1;
  let result: CommandResult = { type: 'done' };
  applyCommitted(step, (_, results) => {
    result = results[0] ?? result;
  });
  step.flush = true;
  return result;
}

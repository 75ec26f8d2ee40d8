// Deliberate bugs in the log: majorities, durability, what a vote vouches for, what a backup keeps.
import type { Mutant } from './mutant.ts';

const R = 'core/replication/';

export const LOG_MUTANTS: readonly Mutant[] = [
  {
    name: 'quorum of one fewer',
    file: `${R}state/quorum.ts`,
    find: 'return Math.floor(replicas / 2) + 1;',
    replace: 'return Math.max(1, Math.floor(replicas / 2));',
  },
  {
    name: 'acknowledge before durable',
    file: `${R}finish-step.ts`,
    find: "return writes.length === 0 ? step.outputs : [{ type: 'persist', writes }, ...step.outputs];",
    replace: "return writes.length === 0 ? step.outputs : [...step.outputs, { type: 'persist', writes }];",
  },
  {
    name: 'vote without a durable touch',
    file: `${R}finish-step.ts`,
    find: "if (step.votes && limits.mayBeReplaced && writes.length === 0) writes.push({ type: 'touch' });",
    replace: '',
  },
  {
    name: "prepareOk names the log's end",
    file: `${R}follower/backup.ts`,
    find: "sendVote(step, from, { type: 'prepareOk', op: verified, commit, ...optionalFields });",
    replace: "sendVote(step, from, { type: 'prepareOk', op: state.log.last.op, commit, ...optionalFields });",
  },
  {
    name: "backup's commit beyond what was verified",
    file: `${R}follower/backup.ts`,
    find: 'Math.min(prepare.commit, verified)',
    replace: 'Math.min(prepare.commit, state.log.last.op)',
  },
  {
    name: 'truncate on an old short prepare',
    file: `${R}follower/backup.ts`,
    find: '  appendToLog(step, fresh);\n  return { verified',
    replace:
      '  if (fresh.length === 0 && verified < state.log.last.op && verified >= state.head.commit) truncateSuffix(step, verified + 1);\n' +
      '  appendToLog(step, fresh);\n  return { verified',
  },
  {
    name: 'prepare before the local append',
    file: `${R}finish-step.ts`,
    find: "return writes.length === 0 ? step.outputs : [{ type: 'persist', writes }, ...step.outputs];",
    replace:
      "const early = (effect: Effect): boolean => effect.type === 'send' && effect.message.body.type === 'prepare';\n" +
      "  return writes.length === 0 ? step.outputs : [...step.outputs.filter(early), { type: 'persist', writes }, ...step.outputs.filter((effect) => !early(effect))];",
  },
  {
    name: 'entry counted without its chunks',
    file: `${R}follower/backup.ts`,
    find: '        .filter((hash) => !holdsChunk(step, hash));',
    replace: '        .filter((hash) => !holdsChunk(step, hash) && hash === "");',
  },
  {
    name: 'what a backup had applied before it was restarted still counts',
    file: `${R}primary/confirm-round.ts`,
    find: 'if (peer.clock !== null && peer.clock.nonce !== clock.nonce) peer.commit = 0;',
    replace: '',
    also: [{ file: `${R}primary/quiescence.ts`, find: '    peer.commit = commit;', replace: '' }],
  },
  {
    name: 'rebooted primary normal at once',
    file: `${R}state/replica-predicates.ts`,
    find: 'return state.primary !== null && state.head.commit >= state.primary.recoverTo;',
    replace: 'return state.primary !== null;',
  },
  {
    name: 'responses wait for more without end',
    file: `${R}state/command-queue.ts`,
    find: "if (!timers.has('batch')) setTimer(step, 'batch', waitMs);",
    replace: '',
  },
  {
    name: 'writes wait for more, as responses do',
    file: `${R}state/command-queue.ts`,
    find: 'primary.batching.isUrgent ||= !mayWaitForMore(command);',
    replace: '',
  },
];

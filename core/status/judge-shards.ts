// Reports shards that take no writes, missing members, shards that fill up, and a job that is held up.

import type { Status } from '../api/status.ts';
import { detailOf } from '../events/event.ts';
import { CROWDED_RATIO, DEFAULT_LIMITS } from '../replication/state/limits.ts';
import { isLopsided } from '../resharding/job/fullness.ts';
import { REST_OF_FILE } from '../resharding/job/job.ts';
import { counted, listed, plain } from '../text/plain-text.ts';
import { majorityLost, memberLost, sentence } from '../text/sentences.ts';
import type { Commands } from './commands.ts';
import { type Known, newestEvent, type Problem, type ShardSeen } from './known.ts';

/** Backups normally lag by a moment, and after a burst by some seconds. */
const LAG_OPS_MAX = 1_000;
/** As the schema allows. */
const SHARDS_MAX = 256;
const MANUAL = 'docs/disaster-recovery.md';

type ShardsSummary = NonNullable<Status['shards']>;

export interface ShardsJudged {
  readonly problems: Problem[];
  /** Null if the shards are not known. */
  readonly shards: ShardsSummary | null;
}

type Judgement = Omit<Problem, 'subject'> & { readonly isWorking: boolean };

export function judgeShards(known: Known, commands: Commands): ShardsJudged {
  if (known.shards.type === 'silent') return { problems: [], shards: null };
  const judged = known.shards.value.map((shard) => ({ shard, judgement: judge(shard, known, commands) }));
  const working = judged.filter(({ judgement }) => judgement === null || judgement.isWorking).length;
  const problems = judged.flatMap(({ shard, judgement }) => {
    if (judgement === null) return [];
    const { isWorking: _, ...problem } = judgement;
    return [{ subject: `shard-${shard.id}`, ...problem }];
  });
  return { problems, shards: { total: judged.length, working } };
}

function judge(shard: ShardSeen, known: Known, commands: Commands): Judgement | null {
  const { id, members, primary } = shard;
  const inState = (...states: string[]) => members.filter(({ state }) => states.includes(state));
  const all = members.length;
  const lost = inState('lost');
  const silent = inState('unreachable');
  if (shard.refusesWrites !== null) return refusing(shard, lost.length, known, commands);
  const unknown = { since: null, event: null };
  const look = commands.get('shards');
  if (2 * (all - lost.length - silent.length) <= all) {
    const gone = [
      ...(silent.length > 0 ? [`${silent.length} of ${counted(all, 'member')} did not answer`] : []),
      ...(lost.length > 0 ? [`${lost.length} lost the storage`] : []),
    ].join(', and ');
    const what = `Shard ${id} has no majority and takes no writes: ${gone}`;
    const todo =
      `Wait a minute, then look whether they are back: ${look}. They may still have all their data, so repair nothing ` +
      `before you know that they are gone for good: ${MANUAL}`;
    return { severity: 'error', ...unknown, what, todo, isWorking: false };
  }
  // If no member is born, the shard has not been used yet. The first request starts it.
  if (primary === null && inState('unborn').length < all) {
    const what = `Shard ${id} has no primary and takes no writes: its members are choosing one`;
    const todo = `Nothing yet: it takes two to three seconds. Look again: ${look}`;
    return { severity: 'warning', ...unknown, what, todo, isWorking: false };
  }
  const isWorking = true;
  if (lost.length > 0) {
    const todo = `Nothing: it takes some seconds. If it lasts longer than a minute, look at the members: ${look}`;
    return { severity: 'warning', ...unknown, what: sentence(memberLost(id)), todo, isWorking };
  }
  if (silent.length > 0) {
    const where = listed([...new Set(silent.map(({ region }) => region))]);
    const what = `Shard ${id} works with ${counted(silent.length, 'member')} less: no answer from ${where}`;
    const todo = `Nothing yet: it catches up by itself once it answers. See whether it is back: ${look}`;
    return { severity: 'warning', ...unknown, what, todo, isWorking };
  }
  const behind = members.filter(({ state, lagOps }) => state === 'recovering' || (lagOps ?? 0) > LAG_OPS_MAX);
  if (behind.length === 0) return crowded(shard, known, commands);
  const what = `Shard ${id} has ${counted(behind.length, 'member')} that is behind the others (${plain(behind[0]?.region ?? '')})`;
  const todo = `Nothing yet: it catches up by itself. If it lasts longer than some minutes, look at the members: ${look}`;
  return { severity: 'warning', ...unknown, what, todo, isWorking };
}

function refusing(
  { id, members, holds }: ShardSeen,
  lost: number,
  known: Known,
  commands: Commands,
): Judgement {
  const told = newestEvent(known.events, ['majority-lost'], (event) => detailOf(event).shard === id);
  const all = members.length;
  const who = all === 1 ? 'its only member lost its storage' : `${lost} of ${all} members lost their storage`;
  const reborn = commands.post(['shards', id, 'rebirth'], { losesData: true });
  const kept = commands.post(['shards', id, 'rebirth'], { losesData: true, keep: true });
  const rescue =
    lost < all
      ? `Give it new members that keep the survivor's pairs; only writes that never reached the survivor are lost: ${kept}`
      : `No member has its pairs. Give the shard new, empty members before you restore a backup: ${reborn}`;
  const todo =
    holds === 'responses'
      ? `Give it new, empty members; what was cached there comes from the origins again: ${reborn}`
      : `${rescue}. ${MANUAL}, has every step`;
  return {
    severity: 'error',
    since: told?.at ?? null,
    event: told?.id ?? null,
    what: sentence(majorityLost(id, who)),
    todo,
    isWorking: false,
  };
}

/** Key-value pairs without a `ttl` are never evicted. At the limit new ones are refused. */
function crowded(shard: ShardSeen, { shards, job }: Known, commands: Commands): Judgement | null {
  const ratio = pairBytesOf(shard) / DEFAULT_LIMITS.kvBytesMax;
  if (ratio <= CROWDED_RATIO || shards.type === 'silent') return null;
  const others = shards.value.filter((one) => one !== shard && one.holds !== 'responses').map(pairBytesOf);
  const count = others.length + 1;
  const what = `Shard ${shard.id} is ${Math.round(100 * ratio)} % full: at 100 %, new key-value pairs are refused or older ones go`;
  const free = 'delete pairs that you no longer need, or write them with a `ttl`';
  const grow = commands.patch(['config'], { shards: { count: Math.min(2 * count, SHARDS_MAX) } });
  let todo = `Spread the pairs over more shards, while they serve: ${grow}. Or ${free}`;
  if (isLopsided(pairBytesOf(shard), others)) {
    todo = `The other shards have far less, so look for a large \`group\`, which more shards would not split. Divide it, or ${free}`;
  } else if (count === SHARDS_MAX) todo = sentence(free);
  if (job && job.to.count > count) todo = `Nothing: a job is spreading the pairs over ${job.to.count} shards`;
  return { severity: 'warning', since: null, event: null, what, todo, isWorking: true };
}

function pairBytesOf({ holds, bytes, pairBytes }: ShardSeen): number {
  return (holds === 'pairs' ? bytes : pairBytes) ?? 0;
}

export function judgeJob({ job }: Known, commands: Commands): Problem[] {
  if (!job?.waitsFor) return [];
  const what = `The ${job.kind === 'resize' ? 'change of the shards' : job.kind} waits for ${plain(job.waitsFor)}`;
  const cancel = job.canCancel ? `. To give it up: ${commands.delete('shards', 'job')}` : '';
  const todo =
    job.waitsFor === REST_OF_FILE
      ? `Nothing while that command runs. If it was interrupted, run it again: no other job can start meanwhile, nor automatic growth${cancel}`
      : `Nothing if that passes: the job goes on by itself. Look at the members: ${commands.get('shards')}${cancel}`;
  return [{ severity: 'warning', subject: 'shards', since: null, event: null, what, todo }];
}

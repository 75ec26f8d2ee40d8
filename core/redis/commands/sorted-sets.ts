// Commands on sorted sets, besides those on ranges (sorted-set-ranges.ts) and on several sets (sorted-set-unions.ts).
import { type Command, type Commands, MANY, onKey } from './command.ts';
import type { Keyspace } from './keyspace.ts';
import { floatText } from './numbers.ts';
import { floatOf, integerOf, NULL_ARRAY, notPositive, RedisError, type Reply, syntaxError } from './reply.ts';
import { scanMembers } from './scan.ts';

export type Scored = readonly [member: string, score: number];

export const scoresAt = (space: Keyspace, key: string) => new Map(space.read('zset', key));

/** By score, and by their bytes where scores are equal. */
export function inOrder(scores: ReadonlyMap<string, number>): Scored[] {
  return [...scores].sort(([a, scoreA], [b, scoreB]) =>
    scoreA === scoreB ? (a < b ? -1 : 1) : scoreA - scoreB,
  );
}

export function membersReply(found: readonly Scored[], withScores: boolean): Reply {
  if (!withScores) return found.map(([member]) => member);
  return { tuples: found.map(([member, score]) => [member, { score }]) };
}

const FLAGS = ['NX', 'XX', 'GT', 'LT', 'CH', 'INCR'];

function zadd(space: Keyspace, [key = '', ...words]: readonly string[]): Reply {
  const flags = new Set<string>();
  let at = 0;
  for (; FLAGS.includes(words[at]?.toUpperCase() ?? ''); at++) flags.add(words[at]?.toUpperCase() ?? '');
  const pairs = words.slice(at);
  if (pairs.length === 0 || pairs.length % 2 !== 0) throw syntaxError();
  if (flags.has('NX') && flags.has('XX')) {
    throw new RedisError('ERR XX and NX options at the same time are not compatible');
  }
  if (['NX', 'GT', 'LT'].filter((flag) => flags.has(flag)).length > 1) {
    throw new RedisError('ERR GT, LT, and/or NX options at the same time are not compatible');
  }
  if (flags.has('INCR') && pairs.length > 2) {
    throw new RedisError('ERR INCR option supports a single increment-element pair');
  }
  const given = pairs.filter((_, i) => i % 2 === 0).map((score) => floatOf(score));
  const scores = scoresAt(space, key);
  let [added, changed] = [0, 0];
  let last: number | null = null;
  for (const [i, number] of given.entries()) {
    const member = pairs[2 * i + 1] ?? '';
    const before = scores.get(member);
    const score = number + (flags.has('INCR') ? (before ?? 0) : 0);
    if (Number.isNaN(score)) throw new RedisError('ERR resulting score is not a number (NaN)');
    if (isRefused(flags, before, score)) continue;
    last = score;
    if (before === undefined) added++;
    if (before !== score) changed++;
    scores.set(member, score);
  }
  if (changed > 0) space.write(key, { kind: 'zset', value: scores });
  if (flags.has('INCR')) return last === null ? null : { score: last };
  return flags.has('CH') ? changed : added;
}

function isRefused(flags: ReadonlySet<string>, before: number | undefined, score: number): boolean {
  if (before === undefined) return flags.has('XX');
  return flags.has('NX') || (flags.has('GT') && score <= before) || (flags.has('LT') && score >= before);
}

const rank = (isReversed: boolean): Command =>
  onKey(
    1,
    (space, [key = '', member = '', withScore]) => {
      if (withScore !== undefined && withScore.toUpperCase() !== 'WITHSCORE') throw syntaxError();
      const ordered = inOrder(scoresAt(space, key));
      const place = ordered.findIndex(([one]) => one === member);
      const score = ordered[place]?.[1];
      if (score === undefined) return withScore === undefined ? null : NULL_ARRAY;
      const shown = isReversed ? ordered.length - 1 - place : place;
      return withScore === undefined ? shown : [shown, { score }];
    },
    2,
  );

const pop = (fromEnd: boolean): Command =>
  onKey(
    0,
    (space, [key = '', count]) => {
      const wanted = count === undefined ? 1 : integerOf(count);
      if (wanted < 0) throw notPositive();
      const ordered = inOrder(scoresAt(space, key));
      if (fromEnd) ordered.reverse();
      const taken = ordered.splice(0, wanted);
      if (taken.length > 0) space.write(key, { kind: 'zset', value: new Map(ordered) });
      if (count !== undefined) return membersReply(taken, true);
      return taken.flatMap(([member, score]): Reply[] => [member, { score }]);
    },
    1,
  );

export const SORTED_SET_COMMANDS: Commands = {
  ZADD: onKey(2, zadd, MANY),
  ZINCRBY: onKey(2, (space, [key = '', by = '', member = '']) => zadd(space, [key, 'INCR', by, member])),
  ZREM: onKey(
    1,
    (space, [key = '', ...members]) => {
      const scores = scoresAt(space, key);
      const gone = members.filter((member) => scores.delete(member)).length;
      if (gone > 0) space.write(key, { kind: 'zset', value: scores });
      return gone;
    },
    MANY,
  ),
  ZSCORE: onKey(1, (space, [key = '', member = '']) => scoreReply(space.read('zset', key)?.get(member))),
  ZMSCORE: onKey(
    1,
    (space, [key = '', ...members]) => {
      const scores = space.read('zset', key);
      return members.map((member) => scoreReply(scores?.get(member)));
    },
    MANY,
  ),
  ZCARD: onKey(0, (space, [key = '']) => space.read('zset', key)?.size ?? 0),
  ZRANK: rank(false),
  ZREVRANK: rank(true),
  ZPOPMIN: pop(false),
  ZPOPMAX: pop(true),
  ZSCAN: scanMembers('zscan', (space, key) =>
    inOrder(scoresAt(space, key)).map(([member, score]) => [member, floatText(score)]),
  ),
};

const scoreReply = (score: number | undefined): Reply => (score === undefined ? null : { score });

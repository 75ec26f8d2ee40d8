// Commands on ranges of sorted sets: by place, by score, or by the bytes of the members.
import { type Command, type Commands, MANY, onKey, onTwoKeys } from './command.ts';
import type { Keyspace } from './keyspace.ts';
import { boundOf, floatOf, RedisError, type Reply, syntaxError } from './reply.ts';
import { inOrder, membersReply, type Scored, scoresAt } from './sorted-sets.ts';
import { rangeOf } from './strings.ts';

type By = 'place' | 'score' | 'bytes';

interface Range {
  readonly by: By;
  readonly from: string;
  readonly to: string;
  readonly isReversed: boolean;
  readonly limit: readonly [offset: number, count: number] | null;
}

type Holds = (one: Scored) => boolean;

/** `(5` leaves 5 out. */
function scoreHolds(from: string, to: string): Holds {
  const message = 'ERR min or max is not a float';
  const [[least, isAbove], [most, isBelow]] = [from, to].map((bound) =>
    bound.startsWith('(') ? [floatOf(bound.slice(1), message), true] : [floatOf(bound, message), false],
  ) as [[number, boolean], [number, boolean]];
  return ([, score]) =>
    (isAbove ? score > least : score >= least) && (isBelow ? score < most : score <= most);
}

/** `[a` and `(a` are with and without a; `-` and `+` are before and behind all. */
function bytesHold(from: string, to: string): Holds {
  for (const bound of [from, to]) {
    if (!/^([[(]|[-+]$)/.test(bound)) throw new RedisError('ERR min or max not valid string range item');
  }
  const isBehind = (member: string, bound: string) =>
    bound === '-' ||
    (bound !== '+' && (member > bound.slice(1) || (bound[0] === '[' && member === bound.slice(1))));
  const isBefore = (member: string, bound: string) =>
    bound === '+' ||
    (bound !== '-' && (member < bound.slice(1) || (bound[0] === '[' && member === bound.slice(1))));
  return ([member]) => isBehind(member, from) && isBefore(member, to);
}

/** Throws for bounds that are none before the key is read, as Redis does. */
function selectorOf({ by, from, to, isReversed, limit }: Range): (ordered: Scored[]) => Scored[] {
  if (by === 'place') {
    const places = [boundOf(from), boundOf(to)] as const;
    return (ordered) =>
      (isReversed ? ordered.reverse() : ordered).slice(...rangeOf(ordered.length, ...places));
  }
  const [least, most] = isReversed ? [to, from] : [from, to];
  const holds = by === 'score' ? scoreHolds(least, most) : bytesHold(least, most);
  return (ordered) => {
    const found = (isReversed ? ordered.reverse() : ordered).filter(holds);
    if (limit === null) return found;
    const [offset, count] = limit;
    return offset < 0 ? [] : found.slice(offset, count < 0 ? undefined : offset + count);
  };
}

interface Options {
  readonly by?: By;
  readonly isReversed?: boolean;
  /** ZRANGE itself, which has words for what others say by their names. */
  readonly isGeneral?: boolean;
  readonly isStored?: boolean;
}

function ranged(
  [from = '', to = '', ...words]: readonly string[],
  { by = 'place', isReversed = false, isGeneral = false, isStored = false }: Options,
): { readonly range: Range; readonly withScores: boolean } {
  let range: Range = { by, from, to, isReversed, limit: null };
  let withScores = false;
  for (let i = 0; i < words.length; i++) {
    const word = words[i]?.toUpperCase();
    if (word === 'WITHSCORES' && !isStored) withScores = true;
    else if (word === 'LIMIT' && words.length > i + 2) {
      range = { ...range, limit: [boundOf(words[i + 1]), boundOf(words[i + 2])] };
      i += 2;
    } else if (!isGeneral) throw syntaxError();
    else if (word === 'REV') range = { ...range, isReversed: true };
    else if (word === 'BYSCORE') range = { ...range, by: 'score' };
    else if (word === 'BYLEX') range = { ...range, by: 'bytes' };
    else throw syntaxError();
  }
  if (range.limit !== null && range.by === 'place') {
    throw new RedisError(
      'ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX',
    );
  }
  if (withScores && range.by === 'bytes') {
    throw new RedisError('ERR syntax error, WITHSCORES not supported in combination with BYLEX');
  }
  return { range, withScores };
}

const list = (options: Options, moreMax = MANY): Command =>
  onKey(
    2,
    (space, [key = '', ...words]) => {
      const { range, withScores } = ranged(words, options);
      const select = selectorOf(range);
      return membersReply(select(inOrder(scoresAt(space, key))), withScores);
    },
    moreMax,
  );

const count = (by: By): Command =>
  onKey(2, (space, [key = '', from = '', to = '']) => {
    const select = selectorOf({ by, from, to, isReversed: false, limit: null });
    return select(inOrder(scoresAt(space, key))).length;
  });

const remove = (by: By): Command =>
  onKey(2, (space, [key = '', from = '', to = '']) => {
    const select = selectorOf({ by, from, to, isReversed: false, limit: null });
    const scores = scoresAt(space, key);
    const gone = select(inOrder(scores));
    for (const [member] of gone) scores.delete(member);
    if (gone.length > 0) space.write(key, { kind: 'zset', value: scores });
    return gone.length;
  });

function storeRange(space: Keyspace, [target = '', key = '', ...words]: readonly string[]): Reply {
  const { range } = ranged(words, { isGeneral: true, isStored: true });
  const select = selectorOf(range);
  const found = select(inOrder(scoresAt(space, key)));
  space.replace(target, { kind: 'zset', value: new Map(found) });
  return found.length;
}

export const SORTED_SET_RANGE_COMMANDS: Commands = {
  ZRANGE: list({ isGeneral: true }),
  ZREVRANGE: list({ isReversed: true }, 3),
  ZRANGEBYSCORE: list({ by: 'score' }),
  ZREVRANGEBYSCORE: list({ by: 'score', isReversed: true }),
  ZRANGEBYLEX: list({ by: 'bytes' }),
  ZREVRANGEBYLEX: list({ by: 'bytes', isReversed: true }),
  ZRANGESTORE: onTwoKeys(2, storeRange, MANY),
  ZCOUNT: count('score'),
  ZLEXCOUNT: count('bytes'),
  ZREMRANGEBYRANK: remove('place'),
  ZREMRANGEBYSCORE: remove('score'),
  ZREMRANGEBYLEX: remove('bytes'),
};

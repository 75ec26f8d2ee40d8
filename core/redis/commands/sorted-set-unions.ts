// Commands that make one sorted set of several; plain sets count as sorted ones with the score 1.
import { type Command, type Commands, countedKeys, MANY } from './command.ts';
import type { Keyspace } from './keyspace.ts';
import { floatOf, type Reply, syntaxError, wrongType } from './reply.ts';
import { inOrder, membersReply } from './sorted-sets.ts';

type Scores = ReadonlyMap<string, number>;
type How = 'union' | 'inter' | 'diff';

const AGGREGATES: Readonly<Record<string, (a: number, b: number) => number>> = {
  // Infinities that cancel each other count as nothing.
  SUM: (a, b) => (Number.isNaN(a + b) ? 0 : a + b),
  MIN: Math.min,
  MAX: Math.max,
};

interface Wish {
  readonly sets: readonly Scores[];
  readonly aggregate: (a: number, b: number) => number;
  readonly withScores: boolean;
}

function wishOf(space: Keyspace, args: readonly string[], how: How, name: string): Wish {
  const { keys, rest } = countedKeys(args, `ERR at least 1 input key is needed for '${name}' command`);
  const isStored = name.endsWith('store');
  const sets = keys.map((key) => scoresIn(space, key));
  let [weights, aggregate, withScores] = [keys.map(() => 1), AGGREGATES.SUM, false];
  for (let i = 0; i < rest.length; i++) {
    const word = rest[i]?.toUpperCase();
    if (word === 'WITHSCORES' && !isStored) withScores = true;
    else if (word === 'WEIGHTS' && how !== 'diff' && rest.length > i + keys.length) {
      weights = keys.map((_, at) => floatOf(rest[i + 1 + at], 'ERR weight value is not a float'));
      i += keys.length;
    } else if (word === 'AGGREGATE' && how !== 'diff' && rest.length > i + 1) {
      aggregate = AGGREGATES[rest[++i]?.toUpperCase() ?? ''];
      if (aggregate === undefined) throw syntaxError();
    } else throw syntaxError();
  }
  const weighted = sets.map((scores, at) => {
    const weight = weights[at] ?? 1;
    // Infinity times 0 counts as nothing.
    return new Map([...scores].map(([member, score]) => [member, score * weight || 0]));
  });
  return { sets: weighted, aggregate: aggregate ?? Math.max, withScores };
}

function scoresIn(space: Keyspace, key: string): Scores {
  const stored = space.value(key);
  if (stored === null) return new Map();
  if (stored.kind === 'zset') return stored.value;
  if (stored.kind !== 'set') throw wrongType();
  return new Map([...stored.value].map((member) => [member, 1]));
}

function combine(how: How, { sets, aggregate }: Wish): Scores {
  const [first = new Map<string, number>(), ...others] = sets;
  if (how === 'diff') return new Map([...first].filter(([member]) => !others.some((set) => set.has(member))));
  const result = new Map(first);
  for (const other of others) {
    for (const [member, score] of other) {
      const before = result.get(member);
      result.set(member, before === undefined ? score : aggregate(before, score));
    }
  }
  if (how === 'union') return result;
  return new Map([...result].filter(([member]) => sets.every((set) => set.has(member))));
}

const keysFrom = (at: number) => (args: readonly string[]) => args.slice(at + 1, at + 1 + Number(args[at]));

const list = (how: How, name: string): Command => ({
  argumentsMin: 2,
  argumentsMax: MANY,
  keysOf: keysFrom(0),
  run(space, args): Reply {
    const wish = wishOf(space, args, how, name);
    return membersReply(inOrder(combine(how, wish)), wish.withScores);
  },
});

const store = (how: How, name: string): Command => ({
  argumentsMin: 3,
  argumentsMax: MANY,
  keysOf: (args) => [...args.slice(0, 1), ...keysFrom(1)(args)],
  run(space, [target = '', ...args]): Reply {
    const value = combine(how, wishOf(space, args, how, name));
    space.replace(target, { kind: 'zset', value });
    return value.size;
  },
});

export const SORTED_SET_UNION_COMMANDS: Commands = {
  ZUNION: list('union', 'zunion'),
  ZINTER: list('inter', 'zinter'),
  ZDIFF: list('diff', 'zdiff'),
  ZUNIONSTORE: store('union', 'zunionstore'),
  ZINTERSTORE: store('inter', 'zinterstore'),
  ZDIFFSTORE: store('diff', 'zdiffstore'),
};

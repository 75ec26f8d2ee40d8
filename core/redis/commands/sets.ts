// Commands on sets.
import { type Command, type Commands, countedKeys, MANY, onKey, onKeys, onTwoKeys } from './command.ts';
import type { Keyspace } from './keyspace.ts';
import { chosen } from './random-members.ts';
import { integerOf, notPositive, RedisError, type Reply, syntaxError } from './reply.ts';
import { scanMembers } from './scan.ts';

type Members = ReadonlySet<string>;

const setAt = (space: Keyspace, key: string) => new Set(space.read('set', key));
const setsAt = (space: Keyspace, keys: readonly string[]) => keys.map((key) => setAt(space, key));

const union = (sets: readonly Members[]) => new Set(sets.flatMap((set) => [...set]));
const intersection = ([first = new Set(), ...others]: readonly Members[]) =>
  new Set([...first].filter((member) => others.every((set) => set.has(member))));
const difference = ([first = new Set(), ...others]: readonly Members[]) =>
  new Set([...first].filter((member) => !others.some((set) => set.has(member))));

const combined = (combine: (sets: readonly Members[]) => Members): Command =>
  onKeys((space, keys) => ({ members: [...combine(setsAt(space, keys))] }));

const stored = (combine: (sets: readonly Members[]) => Members): Command =>
  onKeys((space, [target = '', ...keys]) => {
    const value = combine(setsAt(space, keys));
    space.replace(target, { kind: 'set', value });
    return value.size;
  }, 2);

export const SET_COMMANDS: Commands = {
  SADD: onKey(
    1,
    (space, [key = '', ...members]) => {
      const set = setAt(space, key);
      const before = set.size;
      for (const member of members) set.add(member);
      if (set.size > before) space.write(key, { kind: 'set', value: set });
      return set.size - before;
    },
    MANY,
  ),
  SREM: onKey(
    1,
    (space, [key = '', ...members]) => {
      const set = setAt(space, key);
      const gone = members.filter((member) => set.delete(member)).length;
      if (gone > 0) space.write(key, { kind: 'set', value: set });
      return gone;
    },
    MANY,
  ),
  SMEMBERS: onKey(0, (space, [key = '']) => ({ members: [...setAt(space, key)] })),
  SISMEMBER: onKey(1, (space, [key = '', member = '']) => (space.read('set', key)?.has(member) ? 1 : 0)),
  SMISMEMBER: onKey(
    1,
    (space, [key = '', ...members]) => {
      const set = space.read('set', key);
      return members.map((member) => (set?.has(member) ? 1 : 0));
    },
    MANY,
  ),
  SCARD: onKey(0, (space, [key = '']) => space.read('set', key)?.size ?? 0),
  SMOVE: onTwoKeys(1, (space, [from = '', to = '', member = '']) => {
    const source = setAt(space, from);
    if (source.size === 0) return 0;
    const target = setAt(space, to);
    if (!source.delete(member)) return 0;
    if (from === to) return 1;
    space.write(from, { kind: 'set', value: source });
    space.write(to, { kind: 'set', value: target.add(member) });
    return 1;
  }),
  SUNION: combined(union),
  SINTER: combined(intersection),
  SDIFF: combined(difference),
  SUNIONSTORE: stored(union),
  SINTERSTORE: stored(intersection),
  SDIFFSTORE: stored(difference),
  SINTERCARD: {
    argumentsMin: 2,
    argumentsMax: MANY,
    keysOf: (args) => args.slice(1, 1 + Number(args[0])),
    run: countCommon,
  },
  SRANDMEMBER: onKey(
    0,
    (space, [key = '', count]) => {
      const members = [...setAt(space, key)];
      if (count === undefined) return chosen(members, 1, space.random)[0] ?? null;
      return chosen(members, integerOf(count), space.random);
    },
    1,
  ),
  SPOP: onKey(
    0,
    (space, [key = '', count]) => {
      const wanted = count === undefined ? 1 : integerOf(count);
      if (wanted < 0) throw notPositive();
      const set = setAt(space, key);
      const taken = chosen([...set], wanted, space.random);
      for (const member of taken) set.delete(member);
      if (taken.length > 0) space.write(key, { kind: 'set', value: set });
      return count === undefined ? (taken[0] ?? null) : { members: taken };
    },
    1,
  ),
  SSCAN: scanMembers('sscan', (space, key) => [...setAt(space, key)].map((member) => [member, null])),
};

function countCommon(space: Keyspace, args: readonly string[]): Reply {
  const { keys, rest } = countedKeys(
    args,
    'ERR numkeys should be greater than 0',
    "ERR Number of keys can't be greater than number of args",
  );
  let limit = Number.POSITIVE_INFINITY;
  if (rest.length > 0) {
    if (rest.length !== 2 || rest[0]?.toUpperCase() !== 'LIMIT') throw syntaxError();
    const given = integerOf(rest[1]);
    if (given < 0) throw new RedisError("ERR LIMIT can't be negative");
    if (given > 0) limit = given;
  }
  return Math.min(limit, intersection(setsAt(space, keys)).size);
}

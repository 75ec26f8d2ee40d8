// Commands on lists.
import { type Command, type Commands, MANY, onKey, onTwoKeys } from './command.ts';
import type { Keyspace } from './keyspace.ts';
import {
  boundOf,
  integerOf,
  NULL_ARRAY,
  notPositive,
  OK,
  RedisError,
  type Reply,
  syntaxError,
} from './reply.ts';
import { rangeOf } from './strings.ts';

const listAt = (space: Keyspace, key: string) => [...(space.read('list', key) ?? [])];
const store = (space: Keyspace, key: string, value: readonly string[]) =>
  space.write(key, { kind: 'list', value });

const push = (atStart: boolean, mustExist: boolean): Command =>
  onKey(
    1,
    (space, [key = '', ...items]) => {
      const list = listAt(space, key);
      if (mustExist && list.length === 0) return 0;
      const value = atStart ? [...items.toReversed(), ...list] : [...list, ...items];
      store(space, key, value);
      return value.length;
    },
    MANY,
  );

const pop = (atStart: boolean): Command =>
  onKey(
    0,
    (space, [key = '', count]) => {
      const wanted = count === undefined ? 1 : integerOf(count);
      if (wanted < 0) throw notPositive();
      const list = listAt(space, key);
      if (list.length === 0) return count === undefined ? null : NULL_ARRAY;
      const taken = atStart
        ? list.splice(0, wanted)
        : list.splice(Math.max(0, list.length - wanted)).reverse();
      if (taken.length > 0) store(space, key, list);
      return count === undefined ? (taken[0] ?? null) : taken;
    },
    1,
  );

function move(space: Keyspace, from: string, to: string, ends: readonly [from: string, to: string]): Reply {
  const source = listAt(space, from);
  if (source.length === 0) return null;
  const target = from === to ? source : listAt(space, to);
  const item = ends[0] === 'LEFT' ? source.shift() : source.pop();
  if (item === undefined) return null;
  if (ends[1] === 'LEFT') target.unshift(item);
  else target.push(item);
  if (from !== to) store(space, from, source);
  store(space, to, target);
  return item;
}

function positions(space: Keyspace, [key = '', item, ...words]: readonly string[]): Reply {
  let [rank, count, most]: [number, number | null, number] = [1, null, 0];
  for (let i = 0; i < words.length; i += 2) {
    if (words[i + 1] === undefined) throw syntaxError();
    const option = words[i]?.toUpperCase();
    const given = integerOf(words[i + 1]);
    if (option === 'RANK') {
      if (given === 0) {
        throw new RedisError(
          "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list",
        );
      }
      rank = given;
    } else if (option !== 'COUNT' && option !== 'MAXLEN') throw syntaxError();
    else if (given < 0) throw new RedisError(`ERR ${option} can't be negative`);
    else if (option === 'COUNT') count = given;
    else most = given;
  }
  const list = listAt(space, key);
  const places = [...list.keys()];
  if (rank < 0) places.reverse();
  const found = places
    .slice(0, most === 0 ? undefined : most)
    .filter((place) => list[place] === item)
    .slice(Math.abs(rank) - 1);
  if (count === null) return found[0] ?? null;
  return found.slice(0, count === 0 ? undefined : count);
}

export const LIST_COMMANDS: Commands = {
  LPUSH: push(true, false),
  RPUSH: push(false, false),
  LPUSHX: push(true, true),
  RPUSHX: push(false, true),
  LPOP: pop(true),
  RPOP: pop(false),
  LLEN: onKey(0, (space, [key = '']) => space.read('list', key)?.length ?? 0),
  LRANGE: onKey(2, (space, [key = '', from, to]) => {
    const places = [boundOf(from), boundOf(to)] as const;
    const list = listAt(space, key);
    return list.slice(...rangeOf(list.length, ...places));
  }),
  LTRIM: onKey(2, (space, [key = '', from, to]) => {
    const places = [boundOf(from), boundOf(to)] as const;
    const list = listAt(space, key);
    const value = list.slice(...rangeOf(list.length, ...places));
    if (value.length < list.length) store(space, key, value);
    return OK;
  }),
  LINDEX: onKey(1, (space, [key = '', at]) => space.read('list', key)?.at(integerOf(at)) ?? null),
  LSET: onKey(2, (space, [key = '', at, item = '']) => {
    const list = listAt(space, key);
    if (list.length === 0) throw new RedisError('ERR no such key');
    const given = integerOf(at);
    const place = given < 0 ? list.length + given : given;
    if (place < 0 || place >= list.length) throw new RedisError('ERR index out of range');
    store(space, key, list.with(place, item));
    return OK;
  }),
  LINSERT: onKey(3, (space, [key = '', where, pivot = '', item = '']) => {
    const side = where?.toUpperCase();
    if (side !== 'BEFORE' && side !== 'AFTER') throw syntaxError();
    const list = listAt(space, key);
    if (list.length === 0) return 0;
    const place = list.indexOf(pivot);
    if (place < 0) return -1;
    store(space, key, list.toSpliced(side === 'BEFORE' ? place : place + 1, 0, item));
    return list.length + 1;
  }),
  LPOS: onKey(1, positions, MANY),
  LMOVE: onTwoKeys(2, (space, [from = '', to = '', ...given]) => {
    const ends = given.map((end) => end.toUpperCase());
    if (ends.some((end) => end !== 'LEFT' && end !== 'RIGHT')) throw syntaxError();
    return move(space, from, to, ends as [string, string]);
  }),
  RPOPLPUSH: onTwoKeys(0, (space, [from = '', to = '']) => move(space, from, to, ['RIGHT', 'LEFT'])),
  LREM: onKey(2, (space, [key = '', count, item = '']) => {
    const wanted = integerOf(count);
    const list = listAt(space, key);
    const ordered = wanted < 0 ? list.toReversed() : list;
    let left = wanted === 0 ? Number.POSITIVE_INFINITY : Math.abs(wanted);
    const kept = ordered.filter((one) => {
      if (one !== item || left === 0) return true;
      left--;
      return false;
    });
    const value = wanted < 0 ? kept.toReversed() : kept;
    if (value.length < list.length) store(space, key, value);
    return list.length - value.length;
  }),
};

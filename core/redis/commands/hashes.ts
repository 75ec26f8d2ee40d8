// Commands on hashes.
import { type Commands, MANY, onKey } from './command.ts';
import type { Keyspace } from './keyspace.ts';
import { decimalSum } from './numbers.ts';
import { chosen } from './random-members.ts';
import { floatOf, integerOf, OK, RedisError, type Reply, syntaxError, wrongArguments } from './reply.ts';
import { scanMembers } from './scan.ts';

const hashAt = (space: Keyspace, key: string) => new Map(space.read('hash', key));

function setFields(space: Keyspace, name: string, [key = '', ...pairs]: readonly string[]): number {
  if (pairs.length % 2 !== 0) throw wrongArguments(name);
  const hash = hashAt(space, key);
  const before = hash.size;
  for (let i = 0; i < pairs.length; i += 2) hash.set(pairs[i] ?? '', pairs[i + 1] ?? '');
  space.write(key, { kind: 'hash', value: hash });
  return hash.size - before;
}

/** Adds to a field by `sum`, which has the words for what cannot be added. */
function addTo(space: Keyspace, key: string, field: string, sum: (before: string) => string): string {
  const hash = hashAt(space, key);
  const value = sum(hash.get(field) ?? '0');
  space.write(key, { kind: 'hash', value: hash.set(field, value) });
  return value;
}

export const HASH_COMMANDS: Commands = {
  HSET: onKey(2, (space, args) => setFields(space, 'hset', args), MANY),
  HMSET: onKey(
    2,
    (space, args) => {
      setFields(space, 'hmset', args);
      return OK;
    },
    MANY,
  ),
  HSETNX: onKey(2, (space, [key = '', field = '', value = '']) => {
    if (space.read('hash', key)?.has(field)) return 0;
    return setFields(space, 'hsetnx', [key, field, value]);
  }),
  HGET: onKey(1, (space, [key = '', field = '']) => space.read('hash', key)?.get(field) ?? null),
  HMGET: onKey(
    1,
    (space, [key = '', ...fields]) => {
      const hash = space.read('hash', key);
      return fields.map((field) => hash?.get(field) ?? null);
    },
    MANY,
  ),
  HGETALL: onKey(0, (space, [key = '']) => ({ pairs: [...(space.read('hash', key) ?? [])].flat() })),
  HKEYS: onKey(0, (space, [key = '']) => [...(space.read('hash', key)?.keys() ?? [])]),
  HVALS: onKey(0, (space, [key = '']) => [...(space.read('hash', key)?.values() ?? [])]),
  HLEN: onKey(0, (space, [key = '']) => space.read('hash', key)?.size ?? 0),
  HSTRLEN: onKey(1, (space, [key = '', field = '']) => space.read('hash', key)?.get(field)?.length ?? 0),
  HEXISTS: onKey(1, (space, [key = '', field = '']) => (space.read('hash', key)?.has(field) ? 1 : 0)),
  HDEL: onKey(
    1,
    (space, [key = '', ...fields]) => {
      const hash = hashAt(space, key);
      const gone = fields.filter((field) => hash.delete(field)).length;
      if (gone > 0) space.write(key, { kind: 'hash', value: hash });
      return gone;
    },
    MANY,
  ),
  HINCRBY: onKey(2, (space, [key = '', field = '', given]) => {
    const by = integerOf(given);
    const sum = addTo(space, key, field, (before) => {
      if (!/^(0|-?[1-9]\d{0,15})$/.test(before)) throw new RedisError('ERR hash value is not an integer');
      if (Number.isSafeInteger(Number(before) + by)) return String(Number(before) + by);
      throw new RedisError('ERR increment or decrement would overflow');
    });
    return Number(sum);
  }),
  HINCRBYFLOAT: onKey(2, (space, [key = '', field = '', by = '']) => {
    if (!Number.isFinite(floatOf(by))) throw new RedisError('ERR value is NaN or Infinity');
    return addTo(space, key, field, (before) => {
      if (!Number.isFinite(floatOf(before, 'ERR hash value is not a float'))) {
        throw new RedisError('ERR increment would produce NaN or Infinity');
      }
      const sum = decimalSum(before, by);
      if (sum === null) throw new RedisError('ERR hash value is not a float');
      return sum;
    });
  }),
  HRANDFIELD: onKey(0, randomFields, 2),
  HSCAN: scanMembers('hscan', (space, key) => [...(space.read('hash', key) ?? [])]),
};

function randomFields(space: Keyspace, [key = '', count, withValues]: readonly string[]): Reply {
  const wanted = count === undefined ? null : integerOf(count);
  if (withValues !== undefined && withValues.toUpperCase() !== 'WITHVALUES') throw syntaxError();
  const fields = [...(space.read('hash', key) ?? [])];
  if (wanted === null) return chosen(fields, 1, space.random)[0]?.[0] ?? null;
  const found = chosen(fields, wanted, space.random);
  return withValues === undefined ? found.map(([field]) => field) : { tuples: found };
}

// HSCAN, SSCAN and ZSCAN: the members of one key that match a pattern. They come all at once, as from Redis for small keys.
import { type Command, MANY, onKey } from './command.ts';
import type { Keyspace } from './keyspace.ts';
import { compilePattern } from './pattern.ts';
import { integerOf, RedisError, syntaxError } from './reply.ts';

export interface ScanOptions {
  readonly matches: (text: string) => boolean;
  readonly pattern: string;
  readonly count: number;
  /** TYPE of SCAN: only keys that hold this kind. */
  readonly kind: string | null;
  /** NOVALUES of HSCAN. */
  readonly hasValues: boolean;
}

export function scanOptions(
  words: readonly string[],
  name: 'scan' | 'hscan' | 'sscan' | 'zscan',
): ScanOptions {
  let [pattern, count, kind, hasValues]: [string, number, string | null, boolean] = ['*', 10, null, true];
  for (let i = 0; i < words.length; i++) {
    const word = words[i]?.toUpperCase();
    if (word === 'NOVALUES' && name === 'hscan') {
      hasValues = false;
      continue;
    }
    const value = words[++i];
    if (value === undefined) throw syntaxError();
    if (word === 'MATCH') pattern = value;
    else if (word === 'COUNT') {
      count = integerOf(value);
      if (count < 1) throw syntaxError();
    } else if (word === 'TYPE' && name === 'scan') kind = value.toLowerCase();
    else throw syntaxError();
  }
  return { matches: compilePattern(pattern), pattern, count, kind, hasValues };
}

/** `read`: each member, and what belongs to it. */
export const scanMembers = (
  name: 'hscan' | 'sscan' | 'zscan',
  read: (space: Keyspace, key: string) => readonly (readonly [member: string, value: string | null])[],
): Command =>
  onKey(
    1,
    (space, [key = '', cursor = '', ...words]) => {
      if (!/^\d{1,20}$/.test(cursor)) throw new RedisError('ERR invalid cursor');
      const found = read(space, key);
      if (space.entry(key) === null) return ['0', []];
      const { matches, hasValues } = scanOptions(words, name);
      const members = found.filter(([member]) => matches(member));
      return [
        '0',
        members.flatMap(([member, value]) => (value === null || !hasValues ? [member] : [member, value])),
      ];
    },
    MANY,
  );

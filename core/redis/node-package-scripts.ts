// The scripts of redlock 4, rate-limit-redis 6 and rate-limiter-flexible 11, by their SHA-1.
import type { Script } from './commands/command.ts';
import type { Keyspace } from './commands/keyspace.ts';
import { integerOf } from './commands/reply.ts';
import { add } from './commands/strings.ts';

const setAll = (space: Keyspace, keys: readonly string[], value: string, ttlMs: number): number => {
  for (const key of keys) space.replace(key, { kind: 'string', value }, ttlMs);
  return keys.length;
};

const lockAll: Script = (space, keys, [owner = '', ttlMs]) =>
  keys.some((key) => space.entry(key) !== null) ? 0 : setAll(space, keys, owner, integerOf(ttlMs));

const extendAll: Script = (space, keys, [owner = '', ttlMs]) =>
  keys.some((key) => space.read('string', key) !== owner) ? 0 : setAll(space, keys, owner, integerOf(ttlMs));

const releaseAll: Script = (space, keys, [owner]) =>
  keys.filter((key) => space.read('string', key) === owner && space.remove(key)).length;

/** As PTTL: -2 without the key, -1 without a lifetime. */
function leftMs(space: Keyspace, key: string): number {
  const entry = space.entry(key);
  return entry === null ? -2 : (entry.leftMs ?? -1);
}

const hit: Script = (space, [key = ''], [window]) => {
  const windowMs = integerOf(window);
  const left = leftMs(space, key);
  if (left > 0) return [add(space, key, 1), left];
  return [setAll(space, [key], '1', windowMs), windowMs];
};

const hits: Script = (space, [key = '']) => [space.read('string', key), leftMs(space, key)];

const consume: Script = (space, [key = ''], [points, seconds]) => {
  const ttlMs = 1_000 * integerOf(seconds);
  if (space.entry(key) === null) setAll(space, [key], '0', ttlMs);
  const consumed = add(space, key, integerOf(points));
  if (leftMs(space, key) === -1) space.expire(key, ttlMs);
  return [consumed, leftMs(space, key)];
};

export const nodePackageScripts: readonly (readonly [sha: string, script: Script])[] = [
  ['e5a322e2634ef59a516e8ea150cb085afafee684', lockAll],
  ['ce46f80993d5dac20dd066eb301a4e37994bdbed', extendAll],
  ['0f0f23b9048b36752b5be114f357ba083449f908', releaseAll],
  ['895b92e1712734e1b464999be23953485475357b', hit],
  ['6aeb97ed6086dcdeafdc6fda3999a0d0e38ec96a', hits],
  ['a1de965f42e177aa339706bd580f049065eca79a', consume],
];

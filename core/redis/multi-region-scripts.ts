// The scripts by which @upstash/ratelimit counts in several databases at once: each request leaves a field in a hash, so that
// the databases can be brought together later.
import type { Script } from './commands/command.ts';
import type { Keyspace } from './commands/keyspace.ts';
import { integerOf } from './commands/reply.ts';

const fieldsAt = (space: Keyspace, key: string): readonly string[] =>
  [...(space.read('hash', key) ?? [])].flat();

const sumAt = (space: Keyspace, key: string): number =>
  [...(space.read('hash', key)?.values() ?? [])].reduce((sum, value) => sum + integerOf(value), 0);

function setField(space: Keyspace, key: string, field: string, value: number): void {
  const hash = new Map(space.read('hash', key)).set(field, String(value));
  space.write(key, { kind: 'hash', value: hash });
}

const fixedWindow: Script = (space, [key = ''], [id = '', windowMs, increment]) => {
  const by = integerOf(increment);
  setField(space, key, id, by);
  const fields = fieldsAt(space, key);
  if (fields.length === 2 && Number(fields[1]) === by) space.expire(key, integerOf(windowMs));
  return fields;
};

const fixedWindowLeft: Script = (space, [key = '']) => fieldsAt(space, key);

const slidingWindow: Script = (
  space,
  [key = '', previous = ''],
  [limit, now, window, id = '', increment],
) => {
  const [nowMs, windowMs, by] = [integerOf(now), integerOf(window), integerOf(increment)];
  const [fields, fieldsBefore] = [fieldsAt(space, key), fieldsAt(space, previous)];
  const sum = sumAt(space, key);
  const counted = sumAt(space, previous) * (1 - (nowMs % windowMs) / windowMs) + sum;
  // Lua's false is nothing, and its true 1.
  if (by > 0 && counted + by > integerOf(limit)) return [fields, fieldsBefore, null];
  setField(space, key, id, by);
  if (sum === 0) space.expire(key, 2 * windowMs + 1_000);
  return [fields, fieldsBefore, 1];
};

const slidingWindowLeft: Script = (space, [key = '', previous = ''], [now, window]) => {
  const [nowMs, windowMs] = [integerOf(now), integerOf(window)];
  return sumAt(space, key) + Math.floor((1 - (nowMs % windowMs) / windowMs) * sumAt(space, previous));
};

export const multiRegionScripts: readonly (readonly [sha: string, script: Script])[] = [
  ['e04b753a75909b7f99aae4c04cf8869a8de02a9e', fixedWindow],
  ['e066c8ce3eaca142b0894ad1541e0a58c9924819', fixedWindowLeft],
  ['aeb4d8f381e8dafc8e69041baae1324d254ded44', slidingWindow],
  ['87828c1088f6a8d1f512a434ea330189982a1c0a', slidingWindowLeft],
];

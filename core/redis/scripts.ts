// The Lua scripts that popular packages send, rewritten: known by the SHA-1 of their text. Others are refused, since there
// is no Lua here.
import { type Command, MANY, type Script } from './commands/command.ts';
import type { Keyspace } from './commands/keyspace.ts';
import { integerOf, RedisError } from './commands/reply.ts';
import { add } from './commands/strings.ts';
import { multiRegionScripts } from './multi-region-scripts.ts';
import { nodePackageScripts } from './node-package-scripts.ts';

const numberAt = (space: Keyspace, key: string | undefined): number => {
  const value = key === undefined ? null : space.read('string', key);
  return value === null ? 0 : integerOf(value);
};

/** Adds to a counter that gets its lifetime when it is made. */
function count(space: Keyspace, key: string, by: number, ttlMs: number): number {
  const sum = add(space, key, by);
  if (sum === by) space.expire(key, ttlMs);
  return sum;
}

const releaseLock: Script = (space, [key = ''], [owner]) =>
  space.read('string', key) === owner && space.remove(key) ? 1 : 0;

const extendLock: Script = (space, [key = ''], [owner, seconds]) => {
  const leftMs = space.entry(key)?.leftMs ?? null;
  if (space.read('string', key) !== owner || leftMs === null) return 0;
  return space.expire(key, leftMs + 1_000 * integerOf(seconds)) ? 1 : 0;
};

/** A second or third key may hold a limit that goes before the one given. */
const limitOf = (space: Keyspace, key: string | undefined, given: string | undefined): number => {
  const own = key ? space.read('string', key) : null;
  return integerOf(own ?? given);
};

const fixedWindow: Script = (space, [key = '', ownLimit], [limit, windowMs, by]) => [
  count(space, key, integerOf(by), integerOf(windowMs)),
  limitOf(space, ownLimit, limit),
];

const fixedWindowLeft: Script = (space, [key = '', ownLimit], [given]) => {
  const limit = limitOf(space, ownLimit, given);
  return [limit - numberAt(space, key), limit];
};

function previousWindow(space: Keyspace, key: string | undefined, nowMs: number, windowMs: number): number {
  return Math.floor((1 - (nowMs % windowMs) / windowMs) * numberAt(space, key));
}

const slidingWindow: Script = (
  space,
  [current = '', previous, ownLimit],
  [given, now, window, increment],
) => {
  const [nowMs, windowMs, by] = [integerOf(now), integerOf(window), integerOf(increment)];
  const limit = limitOf(space, ownLimit, given);
  const before = previousWindow(space, previous, nowMs, windowMs);
  if (by > 0 && before + numberAt(space, current) >= limit) return [-1, limit];
  const sum = count(space, current, by, 2 * windowMs + 1_000);
  return [limit - (sum + before), limit];
};

const slidingWindowLeft: Script = (space, [current = '', previous, ownLimit], [given, now, window]) => {
  const limit = limitOf(space, ownLimit, given);
  const before = previousWindow(space, previous, integerOf(now), integerOf(window));
  return [limit - (before + numberAt(space, current)), limit];
};

const tokenBucket: Script = (space, [key = '', ownLimit], [given, interval, refill, now, increment]) => {
  const most = limitOf(space, ownLimit, given);
  const [intervalMs, perInterval, nowMs, by] = [interval, refill, now, increment].map(integerOf) as [
    number,
    number,
    number,
    number,
  ];
  const bucket = space.read('hash', key);
  let refilledAt = bucket === null ? nowMs : Number(bucket.get('refilledAt'));
  let tokens = bucket === null ? most : Number(bucket.get('tokens'));
  if (nowMs >= refilledAt + intervalMs) {
    const times = Math.floor((nowMs - refilledAt) / intervalMs);
    tokens = Math.min(most, tokens + times * perInterval);
    refilledAt += times * intervalMs;
  }
  if (by > 0 && tokens < by) return [-1, refilledAt + intervalMs, most];
  const left = tokens - by;
  const value = new Map([
    ['refilledAt', String(refilledAt)],
    ['tokens', String(left)],
  ]);
  space.write(key, { kind: 'hash', value });
  const ttlMs = Math.ceil((most - left) / perInterval) * intervalMs;
  if (ttlMs > 0) space.expire(key, ttlMs);
  return [left, refilledAt + intervalMs, most];
};

const tokenBucketLeft: Script = (space, [key = '', ownLimit], [given]) => {
  const most = limitOf(space, ownLimit, given);
  const bucket = space.read('hash', key);
  if (bucket === null) return [most, -1, most];
  return [Number(bucket.get('tokens')), Number(bucket.get('refilledAt')), most];
};

const cachedWindow: Script = (space, [key = ''], [windowMs, by]) =>
  count(space, key, integerOf(by), integerOf(windowMs));

const cachedWindowLeft: Script = (space, [key = '']) => space.read('string', key) ?? 0;

const DENIED_PENDING_MS = 30_000;

/** Which of the values are on the deny list, and what is left of the list's lifetime, in seconds. */
const checkDenyList: Script = (space, [denied = '', status = ''], values) => {
  const found = values.map((value) => (space.read('set', denied)?.has(value) ? 1 : 0));
  const entry = space.entry(status);
  if (entry !== null) return [found, entry.leftMs === null ? -1 : Math.round(entry.leftMs / 1_000)];
  space.replace(status, { kind: 'string', value: 'pending' }, DENIED_PENDING_MS);
  return [found, -2];
};

export const SCRIPTS: ReadonlyMap<string, Script> = new Map([
  // @upstash/lock 0.2
  ['59bc3e108ef7f99b02996a98489960c0edcc9945', releaseLock],
  ['459cfa2e6c93bad7aa427b850f346bf836b2002d', extendLock],
  // @upstash/ratelimit 2
  ['b2efc02798c8e9b471a10f9b1d5745db89923ff3', fixedWindow],
  ['823cb2a5a902d69681244f5e28e5ebb8f2a89edd', fixedWindowLeft],
  ['74740bb3d7792848093cdef586b6b6037c455fd6', slidingWindow],
  ['7ca36169e0fc9caedd81b4eef8e99854c157f9b5', slidingWindowLeft],
  ['d60be5bd3d83482ae229309f1f7425424f891204', tokenBucket],
  ['40daf4a441df736f5c99f8b77bbe176c909e5de4', tokenBucketLeft],
  ['1861a700bafe96c833a483af6b1c28a8897cfdb0', cachedWindow],
  ['eb82f0e853d2fc9a236fa9bfbe704fda6ac2fc36', cachedWindowLeft],
  ['e8062088fe7e67994f617766e5d766490de1afb8', checkDenyList],
  ...multiRegionScripts,
  ...nodePackageScripts,
]);

/** `EVALSHA sha numkeys key… arg…`. The edge turns EVAL into it. */
export const EVALSHA: Command = {
  argumentsMin: 2,
  argumentsMax: MANY,
  // Scripts name a key that they do not use "".
  keysOf: (args) => args.slice(2, 2 + keyCountOf(args)).filter((key) => key !== ''),
  run(space, args) {
    const script = SCRIPTS.get(args[0]?.toLowerCase() ?? '');
    if (script === undefined) throw new RedisError('NOSCRIPT No matching script. Please use EVAL.');
    const argumentsAt = 2 + keyCountOf(args);
    return script(space, args.slice(2, argumentsAt), args.slice(argumentsAt));
  },
};

function keyCountOf(args: readonly string[]): number {
  const count = integerOf(args[1]);
  if (count < 0) throw new RedisError("ERR Number of keys can't be negative");
  if (count > args.length - 2)
    throw new RedisError("ERR Number of keys can't be greater than number of args");
  return count;
}

// The commands that one run of a script sends: which are allowed, what they cost, and which keys they lack.
import { Abort, allocate, spend, spendOnBytes } from '../../lua/budget.ts';
import { commandNamed, hasCommand, isRead } from '../command-table.ts';
import type { Command } from '../commands/command.ts';
import { isScript, isValidKey, type Listings, needsListing } from '../commands/eval.ts';
import { KeysNotLoaded, Keyspace, type StoredValue } from '../commands/keyspace.ts';
import { compilePattern } from '../commands/pattern.ts';
import { RedisError, type Reply } from '../commands/reply.ts';
import { scanOptions } from '../commands/scan.ts';

/** Of keys that one run finds missing before it stops. */
const MISSING_MAX = 10_000;
const COMMAND_STEPS = 40;
/** Of a command that throws. */
const FAILURE_STEPS = 400;
const DECIMAL_SUM_STEPS = 400;
const MEMBER_BYTES = 64;
/** Commands copy, and for sorted sets sort, a whole collection. */
const STEPS_PER_MEMBER = { list: 1, set: 1, hash: 2, zset: 6 };

const ALSO_READS = /^(PING|ECHO|TIME|TOUCH|SRANDMEMBER|HRANDFIELD)$/i;
const NOT_IN_SCRIPTS = /^(EVALSHA|EVALSHA_RO|SCRIPT|MULTI|EXEC|DISCARD|WATCH|UNWATCH|AUTH|HELLO|QUIT)$/i;

export const UNKNOWN_COMMAND = 'ERR Unknown Redis command called from script';
const WRONG_ARGUMENTS = 'ERR Wrong number of args calling Redis command from script';

const bytesIn = (args: readonly string[]): number => args.reduce((sum, { length }) => sum + length, 0);

function membersOf(stored: StoredValue | null): number {
  if (stored === null || stored.kind === 'string') return 0;
  return stored.kind === 'list' ? stored.value.length : stored.value.size;
}

export class ScriptCommands {
  /**
   * Keys that were not loaded. With any, the run is void. It goes on as if they were absent only to find more of them, so that
   * a loop over a thousand keys does not take a thousand runs.
   */
  readonly missing = new Set<string>();
  readonly #space: Keyspace;
  readonly #isReadOnly: boolean;
  readonly #listings: ReadonlyMap<string, readonly string[]>;

  constructor(space: Keyspace, isReadOnly: boolean, listings: Listings) {
    this.#space = space;
    this.#isReadOnly = isReadOnly;
    this.#listings = new Map(listings);
  }

  /** A command that fails gives its error as the reply. */
  run([name = '', ...args]: readonly string[]): Reply {
    spend(COMMAND_STEPS + 4 * args.length);
    spendOnBytes(name.length + bytesIn(args));
    if (/^(KEYS|SCAN)$/i.test(name)) return this.#list(name.toUpperCase(), args);
    return replyOrError(() => {
      const command = this.#allowed(name, args);
      const keys = command.keysOf(args);
      if (this.#areLoaded(keys)) return this.#metered(command, name, args, keys);
      return command.run(new Keyspace(new Map(), this.#space.nowMs, this.#space.random), args);
    });
  }

  #allowed(name: string, args: readonly string[]): Command {
    if (isScript([name]) || NOT_IN_SCRIPTS.test(name)) {
      throw new RedisError('ERR This Redis command is not allowed from script');
    }
    if (!hasCommand(name)) throw new RedisError(UNKNOWN_COMMAND);
    let command: Command;
    try {
      command = commandNamed(name, args);
    } catch {
      throw new RedisError(WRONG_ARGUMENTS);
    }
    if (!this.#isReadOnly || isRead(name) || ALSO_READS.test(name)) return command;
    throw new RedisError('ERR Write commands are not allowed from read-only scripts.');
  }

  #areLoaded(keys: readonly string[]): boolean {
    try {
      this.#space.need(keys);
      return true;
    } catch (error) {
      if (!(error instanceof KeysNotLoaded)) throw error;
      spend(FAILURE_STEPS);
      // A key that was computed from a guess must not get the script refused.
      const isGuess = this.missing.size > 0;
      for (const key of error.keys) if (!isGuess || isValidKey(key)) this.missing.add(key);
      if (this.missing.size >= MISSING_MAX) throw new Abort('too many keys are missing');
      return false;
    }
  }

  #metered(command: Command, name: string, args: readonly string[], keys: readonly string[]): Reply {
    const space = this.#space;
    const before = new Map(keys.map((key) => [key, space.value(key)]));
    const { addedStringBytes } = space;
    for (const key of keys) spend(stepsFor(name, args, before.get(key) ?? null));
    if (/FLOAT$/i.test(name)) spend(DECIMAL_SUM_STEPS + bytesIn(args));
    const reply = command.run(space, args);
    allocate(Math.max(0, space.addedStringBytes - addedStringBytes));
    for (const [key, stored] of before) {
      const now = space.value(key);
      if (now !== stored) allocate(MEMBER_BYTES * (1 + Math.max(0, membersOf(now) - membersOf(stored))));
      // One string may become many members, which share its memory only until they are encoded.
      if (now !== stored && membersOf(now) > 0) allocate(bytesIn(args));
    }
    return reply;
  }

  /** SCAN gives all keys at once. */
  #list(name: string, args: readonly string[]): Reply {
    if (name === 'KEYS' ? args.length !== 1 : args.length === 0) return { error: WRONG_ARGUMENTS };
    const options = replyOrError(() =>
      scanOptions(name === 'KEYS' ? ['MATCH', ...args] : args.slice(1), 'scan'),
    );
    if ('error' in options) return options;
    if (name === 'SCAN' && args[0] !== '0') return { error: 'ERR invalid cursor' };
    const { pattern, kind } = options;
    const listed = this.#listings.get(pattern);
    if (listed === undefined) throw needsListing(pattern);
    spend(4 * listed.length);
    const [keys, matches] = [new Set(listed), compilePattern(pattern)];
    for (const [key, { type }] of this.#space.changes) {
      spend(1 + ((key.length * pattern.length) >> 2));
      if (type === 'delete') keys.delete(key);
      else if (matches(key)) keys.add(key);
    }
    let found = [...keys];
    if (kind !== null && this.#areLoaded(found)) {
      found = found.filter((key) => this.#space.entry(key)?.stored.kind === kind);
    }
    return name === 'KEYS' ? found : ['0', found];
  }
}

function stepsFor(name: string, args: readonly string[], stored: StoredValue | null): number {
  if (stored === null) return 0;
  if (stored.kind === 'string') return stored.value.length >> 6;
  let bytes = 0;
  for (const member of stored.kind === 'list' ? stored.value : stored.value.keys()) bytes += member.length;
  // A pattern may be tried at each byte of each member.
  const passes = /^[HSZ]SCAN$/i.test(name) ? 1 + 8 * args.slice(2).join('').length : 1;
  return STEPS_PER_MEMBER[stored.kind] * membersOf(stored) + Math.ceil((passes * bytes) / 64);
}

function replyOrError<T>(run: () => T): T | { readonly error: string } {
  try {
    return run();
  } catch (error) {
    if (!(error instanceof RedisError)) throw error;
    spend(FAILURE_STEPS);
    return { error: error.message };
  }
}

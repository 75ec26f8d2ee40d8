// Executes the commands that one run of a Lua script sends through `redis.call`. It checks that they are allowed,
// charges the script's memory budget, and collects the keys that were not loaded so that the script can be rerun with them.
import { Abort, allocate } from '../../lua/budget.ts';
import { findCommand, isRead, takes } from '../command-table.ts';
import { argumentSteps, type Command, FAILURE_STEPS, runCommand } from '../commands/command.ts';
import { isScript, isValidKey, type Listings, needsListing } from '../commands/eval.ts';
import { KeysNotLoaded, Keyspace } from '../commands/keyspace.ts';
import { matching } from '../commands/pattern.ts';
import { RedisError, type Reply } from '../commands/reply.ts';
import { type ScanOptions, scanOptions } from '../commands/scan.ts';
import { type Resumable, WorkLimitError } from '../commands/work.ts';
import { checkCursor } from '../scan-cursors.ts';
import { ScriptScans } from './script-scans.ts';

/** A run stops after it has found this many keys that are not loaded. */
const MISSING_MAX = 10_000;
/** The cost of checking a command and counting what it allocates. */
const CALL_STEPS = 10;
const MEMBER_BYTES = 64;

const ALSO_READS = /^(PING|ECHO|TIME|TOUCH|SRANDMEMBER|HRANDFIELD)$/i;
const NOT_IN_SCRIPTS = /^(EVALSHA|EVALSHA_RO|SCRIPT|MULTI|EXEC|DISCARD|WATCH|UNWATCH|AUTH|HELLO|QUIT)$/i;

export const UNKNOWN_COMMAND = 'ERR Unknown Redis command called from script';
const WRONG_ARGUMENTS = 'ERR Wrong number of args calling Redis command from script';

const bytesIn = (args: readonly string[]): number => args.reduce((sum, { length }) => sum + length, 0);

export class ScriptCommands {
  /**
   * Keys that were not loaded. If there are any, the run is discarded. It continues as if they were absent only to find
   * more of them, so that a loop over a thousand keys does not take a thousand runs.
   */
  readonly missing = new Set<string>();
  /** The commands that were allowed, by their names as the script spells them. */
  readonly #commands = new Map<string, Command>();
  readonly #space: Keyspace;
  readonly #isReadOnly: boolean;
  readonly #listings: ReadonlyMap<string, readonly string[]>;
  #scans: ScriptScans | undefined;

  constructor(space: Keyspace, isReadOnly: boolean, listings: Listings) {
    this.#space = space;
    this.#isReadOnly = isReadOnly;
    this.#listings = new Map(listings);
  }

  /** A command that fails gives its error as the reply. The transaction pays for the steps, not the script. */
  *run(request: readonly string[]): Resumable<Reply> {
    const name = request[0] ?? '';
    const args = request.slice(1);
    const { nowMs, random, work } = this.#space;
    if (work.endsTurn()) yield;
    work.spend(CALL_STEPS + (name.length >> 3));
    const known = this.#commands.get(name);
    if (!known && /^(KEYS|SCAN)$/i.test(name)) return yield* this.#list(name.toUpperCase(), args);
    try {
      const command = known && takes(known, args) ? known : this.#allowed(name, args);
      const keys = command.keysOf(args);
      if (this.#areLoaded(keys)) return yield* this.#metered(command, args, keys);
      return yield* runCommand(command, new Keyspace(new Map(), nowMs, random, () => true, work), args);
    } catch (error) {
      return this.#errorReply(error);
    }
  }

  #errorReply(error: unknown): Reply {
    if (!(error instanceof RedisError) || error instanceof WorkLimitError) throw error;
    this.#space.work.spend(FAILURE_STEPS);
    return { error: error.message };
  }

  #allowed(name: string, args: readonly string[]): Command {
    if (isScript([name]) || NOT_IN_SCRIPTS.test(name)) {
      throw new RedisError('ERR This Redis command is not allowed from script');
    }
    const command = findCommand(name);
    if (command === undefined) throw new RedisError(UNKNOWN_COMMAND);
    if (!takes(command, args)) throw new RedisError(WRONG_ARGUMENTS);
    if (this.#isReadOnly && !isRead(name) && !ALSO_READS.test(name))
      throw new RedisError('ERR Write commands are not allowed from read-only scripts.');
    this.#commands.set(name, command);
    return command;
  }

  #areLoaded(keys: readonly string[]): boolean {
    try {
      this.#space.need(keys);
      return true;
    } catch (error) {
      if (!(error instanceof KeysNotLoaded)) throw error;
      this.#space.work.spend(FAILURE_STEPS);
      // After a missing key, later keys may be computed from wrong data, so an invalid one must not get the script
      // rejected.
      const isGuess = this.missing.size > 0;
      for (const key of error.keys) if (!isGuess || isValidKey(key)) this.missing.add(key);
      if (this.missing.size >= MISSING_MAX) throw new Abort('too many keys are missing');
      return false;
    }
  }

  /** Runs a command and charges the script for the memory that it adds. */
  *#metered(command: Command, args: readonly string[], keys: readonly string[]): Resumable<Reply> {
    const space = this.#space;
    const distinct = keys.length > 1 ? [...new Set(keys)] : keys;
    const before = distinct.map((key) => ({ key, change: space.changes.get(key), stored: space.value(key) }));
    const { addedStringBytes, addedMembers } = space;
    const reply = yield* runCommand(command, space, args);
    allocate(Math.max(0, space.addedStringBytes - addedStringBytes));
    allocate(MEMBER_BYTES * Math.max(0, space.addedMembers - addedMembers));
    for (const { key, change, stored } of before) {
      const latest = space.value(key);
      if (latest === stored || space.changes.get(key) === change) continue;
      allocate(MEMBER_BYTES);
      // One string may become many members, which share its memory only until they are encoded.
      if (latest !== null && latest.kind !== 'string') allocate(bytesIn(args));
    }
    return reply;
  }

  /** Serves KEYS and SCAN from what the edge has listed, adjusted for uncommitted writes. */
  *#list(name: string, args: readonly string[]): Resumable<Reply> {
    const space = this.#space;
    space.work.spend(argumentSteps(args));
    if (name === 'KEYS' ? args.length !== 1 : args.length === 0) return { error: WRONG_ARGUMENTS };
    const [cursor = '', ...words] = name === 'KEYS' ? ['0', 'MATCH', ...args] : args;
    let options: ScanOptions;
    try {
      options = scanOptions(words, 'scan');
      checkCursor(cursor);
    } catch (error) {
      return this.#errorReply(error);
    }
    const { pattern, kind, count } = options;
    if (name === 'KEYS') return yield* this.#allKeys(pattern);
    if (space.scanPages) this.#scans ??= new ScriptScans(space, space.scanPages);
    // The first run has no pages. `#allKeys` then asks for a listing, and the script runs again with them.
    const [next, keys] = this.#scans
      ? yield* this.#scans.page(cursor, pattern, count)
      : ['0', yield* this.#allKeys(pattern)];
    if (kind === null || !this.#areLoaded(keys)) return [next, keys];
    return [next, keys.filter((key) => space.entry(key)?.stored.kind === kind)];
  }

  *#allKeys(pattern: string): Resumable<string[]> {
    const listed = this.#listings.get(pattern);
    if (listed === undefined) throw needsListing(pattern);
    const { changes, work } = this.#space;
    work.spend(4 * (listed.length + changes.size));
    const keys = new Set(listed);
    for (const key of yield* matching(work, pattern, changes.keys())) {
      if (changes.get(key)?.type === 'delete') keys.delete(key);
      else keys.add(key);
    }
    return [...keys];
  }
}

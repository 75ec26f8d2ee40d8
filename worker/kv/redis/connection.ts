// Executes the requests of one Redis (RESP) connection and holds its state: authentication, protocol version, selected
// database, and MULTI and WATCH. The AUTH user name is the namespace, and the password a token that may use key-value
// data.

import {
  integerOf,
  NULL_ARRAY,
  OK,
  RedisError,
  type Reply,
  wrongArguments,
} from '../../../core/key-value/redis/commands/reply.ts';
import { WorkMeter } from '../../../core/key-value/redis/commands/work.ts';
import { DATABASES } from '../../../core/key-value/redis/databases.ts';
import { checkTransactionBytes, requestBytes } from '../../../core/key-value/redis/limits.ts';
import { keysOf, type Request as RedisRequest } from '../../../core/key-value/redis/run.ts';
import {
  configOf,
  infoOf,
  REDIS_VERSION,
  unknownSubcommand,
} from '../../../core/key-value/redis/server-info.ts';
import { roleFor, rolesOf } from '../../api/auth.ts';
import type { Caller } from '../../api/call-object.ts';
import { Problem } from '../../api/problem.ts';
import type { ValueMemory } from '../store/value-memory.ts';
import { binaryOfText } from './binary-text.ts';
import { forTransaction } from './execute-command.ts';
import { keyCountsFor } from './key-counts.ts';
import { COMMAND_STEPS, pacerOf } from './pacer.ts';
import { executePipeline } from './pipeline.ts';
import { QUEUED, runTransactions, transactionsAt } from './pipelined-transactions.ts';
import { errorText } from './redis-errors.ts';
import { RedisStore } from './redis-store.ts';
import { type AnyReply, type Piece, respPieces } from './reply-chunks.ts';
import { WatchedKeys } from './watched-keys.ts';

const NAME_LENGTH_MAX = 1_024;
/** CLIENT subcommands that change nothing here, and that no client relies on. */
const IGNORED_CLIENT_SUBCOMMANDS = ['SETINFO', 'NO-EVICT', 'NO-TOUCH', 'MAINT_NOTIFICATIONS'];

type ConnectionCommand = (args: readonly string[]) => Reply | Promise<Reply>;

let connections = 0;

export class RedisConnection {
  hasQuit = false;
  readonly #id = ++connections;
  #name = '';
  #index = 0;
  readonly #memory: ValueMemory;
  readonly #caller: Caller;
  #protocol: 2 | 3 = 2;
  #store: RedisStore | null = null;
  /** Null outside of a transaction. */
  #queued: RedisRequest[] | null = null;
  #queuedBytes = 0;
  /** True once a command was rejected while queuing, so that EXEC fails too. */
  #isAborted = false;
  readonly #watched = new WatchedKeys();

  /** The commands that the connection handles itself. All others go to the store. */
  readonly #connectionCommands: Readonly<Record<string, ConnectionCommand>> = {
    HELLO: (args) => this.#hello(args),
    AUTH: (args) => {
      if (args.length === 0 || args.length > 2) throw wrongArguments('auth');
      return this.#authorize(args.length > 1 ? (args[0] ?? '') : 'default', args.at(-1) ?? '');
    },
    QUIT: () => {
      this.hasQuit = true;
      return OK;
    },
    CLIENT: (args) => this.#client(args),
    INFO: async (sections) => {
      const store = this.#store;
      const counts = store ? await keyCountsFor(this.#caller, store.namespace, sections) : undefined;
      return infoOf(sections, (await store?.database.policy()) ?? 'noeviction', counts);
    },
    CONFIG: async (args) => {
      const [work, policy] = [new WorkMeter(), await this.#requireStore().database.policy()];
      return pacerOf(this.#caller.edge).run(work, work.withinBudget(configOf(work, args, policy)));
    },
    SELECT: (args) => {
      if (args.length !== 1) throw wrongArguments('select');
      const index = integerOf(args[0]);
      if (index < 0 || index >= DATABASES) throw new RedisError('ERR DB index is out of range');
      if (this.#store !== null) this.#selectDatabase(this.#store.namespace, index);
      this.#index = index;
      return OK;
    },
    MULTI: () => {
      this.#requireStore();
      this.#queued = [];
      return OK;
    },
    EXEC() {
      throw new RedisError('ERR EXEC without MULTI');
    },
    DISCARD() {
      throw new RedisError('ERR DISCARD without MULTI');
    },
    WATCH: async (keys) => {
      if (keys.length === 0) throw wrongArguments('watch');
      await this.#watched.add(this.#requireStore().database, keys);
      return OK;
    },
    UNWATCH: () => {
      this.#watched.take();
      return OK;
    },
  };

  constructor(caller: Caller, memory: ValueMemory) {
    this.#memory = memory;
    this.#caller = caller;
  }

  get isAuthenticated(): boolean {
    return this.#store !== null;
  }

  get isInTransaction(): boolean {
    return this.#queued !== null;
  }

  close(): void {
    this.#watched.take();
  }

  /** Executes the requests and yields their replies in order, until the client sends QUIT. */
  async *execute(requests: readonly RedisRequest[]): AsyncGenerator<Iterable<Piece>> {
    const isOnKeys = ([name = '']: RedisRequest) => this.#connectionCommand(name) === null;
    /** Transactions that could not share a commit go one by one, or each would read the keys of all. */
    let triedUpTo = 0;
    for (let at = 0; at < requests.length && !this.hasQuit;) {
      // Commands on keys that came together go to the store together, and so do transactions.
      const store = this.#queued === null ? this.#store : null;
      let end = at;
      while (store !== null && end < requests.length && isOnKeys(requests[end] ?? [])) end++;
      const mayShare = store !== null && this.#watched.isEmpty && at >= triedUpTo;
      const transactions = mayShare ? transactionsAt(requests, at, isOnKeys) : [];
      let replies: AsyncIterable<AnyReply>;
      if (store !== null && transactions.length > 1) {
        end = triedUpTo = transactions.reduce((sum, { length }) => sum + length + 2, at);
        replies = runTransactions(store, transactions);
      } else if (store !== null && end > at) replies = executePipeline(store, requests.slice(at, end));
      else [end, replies] = [at + 1, this.#replyAlone(requests[at] ?? [])];
      for await (const reply of this.#orErrors(replies, end - at)) {
        at++;
        yield respPieces(reply, this.#protocol);
      }
      this.#memory.release('value');
      if (this.#queuedBytes === 0) this.#memory.release('transaction');
      await pacerOf(this.#caller.edge).spend(COMMAND_STEPS + requestBytes(requests[end - 1] ?? []));
    }
  }

  async *#replyAlone(request: RedisRequest): AsyncGenerator<AnyReply> {
    yield await this.#replyTo(request);
  }

  /** After a failure, the rest of `count` requests get its error. */
  async *#orErrors(replies: AsyncIterable<AnyReply>, count: number): AsyncGenerator<AnyReply> {
    let repliedCount = 0;
    try {
      for await (const reply of replies) {
        repliedCount++;
        yield reply;
      }
    } catch (error) {
      if (this.#queued !== null) [this.#queued, this.#queuedBytes, this.#isAborted] = [[], 0, true];
      const reply = { error: errorText(error) };
      for (; repliedCount < count; repliedCount++) yield reply;
    }
  }

  #connectionCommand(name: string): ConnectionCommand | null {
    const upper = name.toUpperCase();
    return Object.hasOwn(this.#connectionCommands, upper) ? (this.#connectionCommands[upper] ?? null) : null;
  }

  async #replyTo(request: RedisRequest): Promise<Reply> {
    const [name = '', ...args] = request;
    const upper = name.toUpperCase();
    if (this.#queued !== null && upper !== 'QUIT') return this.#inTransaction(upper, request, this.#queued);
    const connectionCommand = this.#connectionCommand(name);
    if (connectionCommand !== null) return connectionCommand(args);
    throw notSignedIn();
  }

  #requireStore(): RedisStore {
    if (this.#store === null) throw notSignedIn();
    return this.#store;
  }

  async #inTransaction(name: string, request: RedisRequest, queued: RedisRequest[]): Promise<Reply> {
    if (name === 'EXEC' || name === 'DISCARD') {
      const [watched, isAborted] = [this.#watched.take(), this.#isAborted];
      [this.#queued, this.#queuedBytes, this.#isAborted] = [null, 0, false];
      if (name === 'DISCARD') return OK;
      if (isAborted) throw new RedisError('EXECABORT Transaction discarded because of previous errors.');
      return (await this.#requireStore().runTogether(queued, watched)) ?? NULL_ARRAY;
    }
    // These two errors do not abort the transaction.
    if (name === 'MULTI') return { error: 'ERR MULTI calls can not be nested' };
    if (name === 'WATCH') return { error: 'ERR WATCH inside MULTI is not allowed' };
    if (name !== 'UNWATCH' && this.#connectionCommand(name) !== null) {
      throw new RedisError('ERR Command not allowed inside a transaction');
    }
    const known = await forTransaction(this.#requireStore(), request);
    // Throws for an unknown command or a wrong number of arguments.
    keysOf([known]);
    if (!this.#isAborted) {
      this.#queuedBytes += requestBytes(known);
      checkTransactionBytes(this.#queuedBytes);
      await this.#memory.hold('transaction', this.#queuedBytes);
      // A parsed argument is a slice, which would keep all that was received with it in memory.
      queued.push(structuredClone(known));
    }
    return QUEUED;
  }

  #selectDatabase(namespace: string, index: number): void {
    const store = new RedisStore(this.#caller, namespace, this.#memory, index, 'short');
    if (!this.#watched.isEmpty && store.kv.namespace !== this.#store?.kv.namespace) {
      throw new RedisError('ERR a transaction cannot span databases: UNWATCH first');
    }
    this.#store = store;
  }

  #client([what = '', ...args]: readonly string[]): Reply {
    const name = what.toUpperCase();
    if (
      IGNORED_CLIENT_SUBCOMMANDS.includes(name) ||
      (name === 'TRACKING' && args[0]?.toUpperCase() === 'OFF')
    )
      return OK;
    if (name === 'GETNAME') return this.#name || null;
    if (name === 'ID') return this.#id;
    if (name !== 'SETNAME') throw unknownSubcommand(what);
    if (args.length !== 1) throw wrongArguments('client|setname');
    this.#setName(args[0] ?? '');
    return OK;
  }

  #setName(name: string): void {
    if (name.length > NAME_LENGTH_MAX)
      throw new RedisError(`ERR Client names have at most ${NAME_LENGTH_MAX} bytes`);
    if (/[^!-~]/.test(name)) {
      throw new RedisError('ERR Client names cannot contain spaces, newlines or special characters.');
    }
    this.#name = structuredClone(name);
  }

  async #hello([version, ...options]: readonly string[]): Promise<Reply> {
    if (version !== undefined && version !== '2' && version !== '3')
      throw new RedisError('NOPROTO unsupported protocol version');
    const authAt = options.findIndex((option) => option.toUpperCase() === 'AUTH');
    if (authAt >= 0) await this.#authorize(options[authAt + 1] ?? '', options[authAt + 2] ?? '');
    if (this.#store === null) {
      throw new RedisError(
        'NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time',
      );
    }
    const nameAt = options.findIndex(
      (option, i) => option.toUpperCase() === 'SETNAME' && (authAt < 0 || i < authAt || i > authAt + 2),
    );
    if (nameAt >= 0) this.#setName(options[nameAt + 1] ?? '');
    if (version !== undefined) this.#protocol = version === '3' ? 3 : 2;
    const serverInfo = {
      server: 'redis',
      version: REDIS_VERSION,
      proto: this.#protocol,
      id: this.#id,
      mode: 'standalone',
      role: 'master',
      modules: [],
    };
    return { pairs: Object.entries(serverInfo).flat() };
  }

  async #authorize(user: string, password: string): Promise<Reply> {
    try {
      const request = new Request('http://edge/', { headers: { authorization: `Bearer ${password}` } });
      roleFor(await rolesOf(request, this.#caller.edge.env), ['kv'], 'use key-value data');
      this.#selectDatabase(structuredClone(user), this.#index);
      return OK;
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      throw new RedisError(
        `WRONGPASS ${binaryOfText(error.message)}. The user is the namespace, the password a token of the role kv.`,
      );
    }
  }
}

const notSignedIn = () => new RedisError('NOAUTH Authentication required.');

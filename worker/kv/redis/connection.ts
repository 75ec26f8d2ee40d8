// The state of a RESP connection: authentication, protocol and transaction. The user name is the namespace, the password
// a token that may use key-value data.

import { OK, RedisError, type Reply, wrongArguments } from '../../../core/redis/commands/reply.ts';
import { checkTransactionBytes, requestBytes, WATCHED_KEYS_MAX } from '../../../core/redis/limits.ts';
import { keysOf, type Request as RedisRequest } from '../../../core/redis/run.ts';
import { roleFor, rolesOf } from '../../api/auth.ts';
import { Problem } from '../../api/problem.ts';
import type { Caller } from '../store/kv-store.ts';
import type { ValueMemory } from '../store/value-memory.ts';
import { forTransaction } from './answer-command.ts';
import { binaryOfText } from './binary-text.ts';
import { answerInTurn } from './in-turn.ts';
import { RedisStore } from './redis-store.ts';
import { type AnyReply, type Piece, respPieces } from './reply-chunks.ts';

const VERSION = '7.4.0';
/** CLIENT subcommands that change nothing here, and that no client relies on. */
const CONFIRMED = ['SETINFO', 'SETNAME', 'NO-EVICT', 'NO-TOUCH', 'MAINT_NOTIFICATIONS'];

type OfConnection = (args: readonly string[]) => Reply | Promise<Reply>;

export class RedisConnection {
  isOver = false;
  readonly #memory: ValueMemory;
  readonly #caller: Caller;
  #protocol: 2 | 3 = 2;
  #store: RedisStore | null = null;
  /** Null outside of a transaction. */
  #queued: RedisRequest[] | null = null;
  #queuedBytes = 0;
  /** A queued command was refused: the transaction is, too. */
  #isSpoilt = false;
  #watched: Map<string, string | null> | undefined;

  /** Commands that are not about keys. */
  readonly #own: Readonly<Record<string, OfConnection>> = {
    HELLO: (args) => this.#hello(args),
    AUTH: (args) => this.#authorize(args.length > 1 ? (args[0] ?? '') : 'default', args.at(-1) ?? ''),
    QUIT: () => {
      this.isOver = true;
      return OK;
    },
    CLIENT: answerClient,
    INFO: () =>
      `# Server\r\nredis_version:${VERSION}\r\nredis_mode:standalone\r\n# Persistence\r\nloading:0\r\n`,
    SELECT([index]) {
      if (index === '0') return OK;
      throw new RedisError(
        'ERR DB index is out of range: each namespace is one database, named by the user name',
      );
    },
    MULTI: () => {
      this.#signedIn();
      this.#queued = [];
      return OK;
    },
    EXEC() {
      throw new RedisError('ERR EXEC without MULTI');
    },
    DISCARD() {
      throw new RedisError('ERR DISCARD without MULTI');
    },
    WATCH: (keys) => this.#watch(keys),
    UNWATCH: () => {
      this.#watched = undefined;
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

  /** Answers in order, until the client says good-bye. */
  async *answer(requests: readonly RedisRequest[]): AsyncGenerator<Iterable<Piece>> {
    for (let at = 0; at < requests.length && !this.isOver; ) {
      const own = requests.slice(at).findIndex(([name = '']) => this.#ownCommand(name) !== null);
      // Commands on keys that came together go to the store together.
      const onKeys = requests.slice(at, own < 0 ? undefined : at + own);
      const isAlone = onKeys.length === 0 || this.#queued !== null || this.#store === null;
      const asked = isAlone ? requests.slice(at, at + 1) : onKeys;
      for await (const reply of this.#replies(asked, isAlone ? null : this.#store)) {
        yield respPieces(reply, this.#protocol);
      }
      at += asked.length;
      this.#memory.release('value');
      if (this.#queuedBytes === 0) this.#memory.release('transaction');
    }
  }

  /** `store`: for commands on keys outside of a transaction. */
  async *#replies(requests: readonly RedisRequest[], store: RedisStore | null): AsyncGenerator<AnyReply> {
    let answered = 0;
    try {
      if (store === null) yield await this.#replyTo(requests[0] ?? []);
      else {
        for await (const reply of answerInTurn(store, requests)) {
          answered++;
          yield reply;
        }
      }
    } catch (error) {
      if (this.#queued !== null) [this.#queued, this.#queuedBytes, this.#isSpoilt] = [[], 0, true];
      const reply = { error: errorText(error) };
      for (; answered < requests.length; answered++) yield reply;
    }
  }

  #ownCommand(name: string): OfConnection | null {
    const upper = name.toUpperCase();
    return Object.hasOwn(this.#own, upper) ? (this.#own[upper] ?? null) : null;
  }

  async #replyTo(request: RedisRequest): Promise<Reply> {
    const [name = '', ...args] = request;
    if (this.#queued !== null) return this.#inTransaction(name.toUpperCase(), request, this.#queued);
    const own = this.#ownCommand(name);
    if (own !== null) return own(args);
    throw notSignedIn();
  }

  #signedIn(): RedisStore {
    if (this.#store === null) throw notSignedIn();
    return this.#store;
  }

  async #inTransaction(name: string, request: RedisRequest, queued: RedisRequest[]): Promise<Reply> {
    if (name === 'EXEC' || name === 'DISCARD') {
      const [watched, isSpoilt] = [this.#watched, this.#isSpoilt];
      [this.#queued, this.#watched, this.#isSpoilt] = [null, undefined, false];
      this.#queuedBytes = 0;
      if (name === 'DISCARD') return OK;
      if (isSpoilt) throw new RedisError('EXECABORT Transaction discarded because of previous errors.');
      return this.#signedIn().runTogether(queued, watched);
    }
    if (name === 'MULTI') throw new RedisError('ERR MULTI calls can not be nested');
    if (name === 'WATCH') throw new RedisError('ERR WATCH inside MULTI is not allowed');
    if (this.#ownCommand(name) !== null) {
      throw new RedisError('ERR Command not allowed inside a transaction');
    }
    const known = await forTransaction(this.#signedIn(), request);
    // Throws for what could not run.
    keysOf([known]);
    if (!this.#isSpoilt) {
      this.#queuedBytes += requestBytes(known);
      checkTransactionBytes(this.#queuedBytes);
      await this.#memory.hold('transaction', this.#queuedBytes);
      // A parsed argument is a slice, which would keep all that was received with it in memory.
      queued.push(structuredClone(known));
    }
    return { status: 'QUEUED' };
  }

  async #watch(keys: readonly string[]): Promise<Reply> {
    if (keys.length === 0) throw wrongArguments('watch');
    const store = this.#signedIn();
    const etags = this.#watched ?? new Map<string, string | null>();
    // What was watched before counts from then on.
    const added = [...new Set(keys)].filter((key) => !etags.has(key));
    if (etags.size + added.length > WATCHED_KEYS_MAX) {
      throw new RedisError(`ERR too many watched keys: the limit is ${WATCHED_KEYS_MAX}`);
    }
    for (const [key, etag] of await store.look(added)) etags.set(structuredClone(key), etag);
    this.#watched = etags;
    return OK;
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
    if (version !== undefined) this.#protocol = version === '3' ? 3 : 2;
    const said = {
      server: 'redis',
      version: VERSION,
      proto: this.#protocol,
      id: 1,
      mode: 'standalone',
      role: 'master',
      modules: [],
    };
    return { pairs: Object.entries(said).flat() };
  }

  async #authorize(user: string, password: string): Promise<Reply> {
    try {
      const request = new Request('http://edge/', { headers: { authorization: `Bearer ${password}` } });
      roleFor(await rolesOf(request, this.#caller.edge.env), ['kv'], 'use key-value data');
      this.#store = new RedisStore(this.#caller, user, this.#memory);
      return OK;
    } catch (error) {
      if (!(error instanceof Problem)) throw error;
      throw new RedisError(
        `WRONGPASS ${binaryOfText(error.message)}. The user is the namespace, the password a token of the role kv.`,
      );
    }
  }
}

function answerClient([what = '', setting = '']: readonly string[]): Reply {
  const name = what.toUpperCase();
  if (CONFIRMED.includes(name) || (name === 'TRACKING' && setting.toUpperCase() === 'OFF')) return OK;
  if (name === 'GETNAME') return null;
  if (name === 'ID') return 1;
  throw new RedisError(`ERR unknown subcommand '${what.replace(/[^\x20-\x7e]/g, '?').slice(0, 128)}'`);
}

const notSignedIn = () => new RedisError('NOAUTH Authentication required.');

function errorText(error: unknown): string {
  if (error instanceof RedisError) return error.message;
  if (error instanceof Problem) return `ERR ${binaryOfText(error.message)}`;
  console.error('A Redis command failed:', error);
  return 'ERR the edge failed; its log has the details';
}

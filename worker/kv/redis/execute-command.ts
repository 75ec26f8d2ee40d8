// Executes one Redis command. Commands on keys go to the store; those on a whole namespace (SCAN, KEYS, FLUSHDB and
// others) run here, and cannot be part of a transaction.
import { literalPrefix, matching } from '../../../core/redis/commands/pattern.ts';
import { OK, RedisError, type Reply, wrongArguments } from '../../../core/redis/commands/reply.ts';
import { scanOptions } from '../../../core/redis/commands/scan.ts';
import { WorkMeter } from '../../../core/redis/commands/work.ts';
import { databasesOf } from '../../../core/redis/databases.ts';
import { checkReplyBytes, replyBytes } from '../../../core/redis/limits.ts';
import type { Request } from '../../../core/redis/run.ts';
import { longCursorOf, nameInLongCursor, ShortCursors } from '../../../core/redis/scan-cursors.ts';
import { purgeSchema } from '../../purge/purge-options.ts';
import { runPurge } from '../../purge/run-purge.ts';
import { metaOf } from '../store/kv-value.ts';
import { binaryOfText, textOf } from './binary-text.ts';
import { pacerOf } from './pacer.ts';
import type { RedisStore } from './redis-store.ts';
import type { AnyReply } from './reply-chunks.ts';
import { executeScript, isAboutScript, scriptCommand, withScriptText } from './scripts.ts';
import { kindOf } from './stored-value.ts';

const PAGE_MAX = 1_000;
const NAMES_AT_ONCE = 4_000;
const LISTINGS_MAX = 5;

interface NamespaceCommand {
  readonly argumentsMin: number;
  readonly argumentsMax: number;
  run(store: RedisStore, args: readonly string[]): Promise<Reply>;
}

const NAMESPACE_COMMANDS: Readonly<Record<string, NamespaceCommand>> = {
  SCAN: { argumentsMin: 1, argumentsMax: Number.POSITIVE_INFINITY, run: scan },
  KEYS: { argumentsMin: 1, argumentsMax: 1, run: keys },
  DBSIZE: {
    argumentsMin: 0,
    argumentsMax: 0,
    run: async ({ kv }) => Number((await kv.aggregate({})).groups[0]?.count ?? 0),
  },
  FLUSHDB: {
    argumentsMin: 0,
    argumentsMax: 1,
    run: (store, args) => flush(store, [store.kv.namespace], args),
  },
  FLUSHALL: {
    argumentsMin: 0,
    argumentsMax: 1,
    run: (store, args) => flush(store, databasesOf(store.namespace), args),
  },
  SCRIPT: { argumentsMin: 1, argumentsMax: Number.POSITIVE_INFINITY, run: scriptCommand },
};

/** Throws a RedisError. */
export async function executeCommand(store: RedisStore, request: Request): Promise<AnyReply> {
  const [name = '', ...args] = request;
  if (args.length === 1 && name.toUpperCase() === 'GET') return store.get(args[0] ?? '');
  if (isAboutScript(request)) return executeScript(store, request, (pattern) => keys(store, [pattern]));
  const command = namespaceCommand(name);
  if (command === null) return store.run(request);
  if (args.length < command.argumentsMin || args.length > command.argumentsMax) throw wrongArguments(name);
  return command.run(store, args);
}

/**
 * Prepares a command for a transaction, turning EVALSHA into EVAL. Throws for commands that would not be atomic there.
 */
export async function forTransaction(store: RedisStore, request: Request): Promise<Request> {
  const [name = ''] = request;
  if (namespaceCommand(name) === null) return withScriptText(store, request);
  throw new RedisError(
    `ERR Command not allowed inside a transaction: '${name.toLowerCase()}' applies to the whole namespace`,
  );
}

function namespaceCommand(name: string): NamespaceCommand | null {
  const upper = name.toUpperCase();
  return Object.hasOwn(NAMESPACE_COMMANDS, upper) ? (NAMESPACE_COMMANDS[upper] ?? null) : null;
}

/**
 * Implements KEYS. All pages of each shard must be read at the same log position, so the result is a snapshot per
 * shard. Throws after `LISTINGS_MAX` tries.
 */
async function keys(store: RedisStore, [pattern = '']: readonly string[]): Promise<string[]> {
  const [prefix, filter] = [prefixOf(pattern), filterOf(store, pattern)];
  for (let tries = 0; tries < LISTINGS_MAX; tries++) {
    const names: string[] = [];
    let bytes = 0;
    /** The log positions at which the pages were read. */
    const seen = new Map<string, Set<string>>();
    for (let after: string | null = null; ; ) {
      const page = await store.kv.page(prefix, after, NAMES_AT_ONCE);
      const found = await filter(page.entries);
      bytes += replyBytes(found);
      checkReplyBytes(bytes);
      for (const name of found) names.push(name);
      for (const [group, { view, op }] of page.seen.flatMap((seen) => Object.entries(seen))) {
        seen.set(group, (seen.get(group) ?? new Set()).add(`${view} ${op}`));
      }
      after = page.upTo;
      if (after === null) break;
    }
    if ([...seen.values()].every((positions) => positions.size === 1)) return names;
  }
  throw new RedisError('ERR the shard changes faster than its keys can be listed at one moment: use SCAN');
}

/** Selects the keys that match a pattern. All calls of the filter share one budget of work. */
function filterOf({ caller }: RedisStore, pattern: string) {
  const work = new WorkMeter();
  return (entries: readonly { readonly name: string }[]): Promise<string[]> => {
    const names = entries.map(({ name }) => binaryOfText(name));
    return pacerOf(caller.edge).run(work, work.withinBudget(matching(work, pattern, names), 0));
  };
}

/** Returns the pattern's literal prefix, so that only keys with that prefix are read. */
const prefixOf = (pattern: string): string => textOf(literalPrefix(pattern)) ?? '';

/** Shared by all connections, since clients have pools. */
const shortCursors = new ShortCursors();

async function scan(store: RedisStore, [cursor = '', ...words]: readonly string[]): Promise<Reply> {
  const { pattern, count, kind } = scanOptions(words, 'scan');
  const { namespace } = store.kv;
  // An unknown cursor starts over: SCAN may repeat keys, while some clients take an error for the end.
  const after = shortCursors.nameIn(namespace, cursor) ?? (textOf(nameInLongCursor(cursor) ?? '') || null);
  const { entries, upTo } = await store.kv.page(prefixOf(pattern), after, Math.min(count, PAGE_MAX));
  const found = await filterOf(
    store,
    pattern,
  )(entries.filter((entry) => kind === null || kindOf(metaOf(entry)) === kind));
  if (upTo === null) return ['0', found];
  const next =
    store.cursors === 'short'
      ? shortCursors.add(namespace, upTo, () => store.caller.edge.random.next())
      : longCursorOf(new TextEncoder().encode(upTo));
  return [next, found];
}

async function flush(
  { caller }: RedisStore,
  namespaces: string[],
  [how = 'SYNC']: readonly string[],
): Promise<Reply> {
  if (!['SYNC', 'ASYNC'].includes(how.toUpperCase())) throw new RedisError('ERR syntax error');
  await runPurge(caller, 'kv', purgeSchema.parse({ namespaces }));
  return OK;
}

// The edge's part of Redis EVAL, EVALSHA and SCRIPT: it finds the text of a script and, if the script calls KEYS or
// SCAN, lists the keys and runs it again. The interpreter is in core/key-value/redis/scripting.
import { EVAL_LISTED, patternToList } from '../../../core/key-value/redis/commands/eval.ts';
import { OK, RedisError, type Reply, wrongArguments } from '../../../core/key-value/redis/commands/reply.ts';
import { ScanPages } from '../../../core/key-value/redis/commands/scan-pages.ts';
import { newJobInputs } from '../../../core/key-value/redis/job-inputs.ts';
import { checkReplyBytes, replyBytes } from '../../../core/key-value/redis/limits.ts';
import type { Request } from '../../../core/key-value/redis/run.ts';
import { addRange, keys, storeCursors } from './list-keys.ts';
import { loadScripting } from './load-scripting.ts';
import type { RedisStore } from './redis-store.ts';
import { ScriptTexts } from './script-texts.ts';

/** Each pattern takes one, and so does each further range of a long SCAN. */
const LISTINGS_MAX = 32;

const textsOf = (store: RedisStore) => new ScriptTexts(store.caller, store.namespace);

export const isAboutScript = ([name = '']: Request): boolean => /^eval/i.test(name);

/**
 * Turns EVALSHA into EVAL, and caches the text of an EVAL. Errors in the request are left for when it runs, as in a
 * Redis transaction.
 */
export async function withScriptText(store: RedisStore, request: Request): Promise<Request> {
  const [given = '', script = '', ...args] = request;
  const name = given.toUpperCase();
  if (name === EVAL_LISTED) throw new RedisError(`ERR unknown command '${given}'`);
  if (args.length === 0 || !/^EVAL(SHA)?(_RO)?$/.test(name)) return request;
  if (name.includes('SHA')) {
    const text = await textsOf(store).find(script);
    return text === undefined ? request : [name.replace('SHA', ''), text, ...args];
  }
  const { scriptOf } = await loadScripting();
  try {
    const { sha, text } = scriptOf(script);
    textsOf(store).remember(sha, text);
  } catch (error) {
    if (!(error instanceof RedisError)) throw error;
  }
  return request;
}

/**
 * Whether `withScriptText` has found no text. A pipeline must not prepare what follows such a request before it has run,
 * since a later EVAL would supply the text.
 */
export const lacksText = ([name = '']: Request): boolean => /^evalsha/i.test(name);

export async function executeScript(store: RedisStore, original: Request): Promise<Reply> {
  const request = await withScriptText(store, original);
  const listings: [pattern: string, keys: string[]][] = [];
  const inputs = newJobInputs(store.caller.edge.random);
  for (let round = 0; ; round++) {
    try {
      const reply = await store.run(
        listings.length === 0 ? request : [EVAL_LISTED, JSON.stringify(listings), ...request],
        inputs,
      );
      if (inputs.scanPages) await storeCursors(store, inputs.scanPages);
      return reply;
    } catch (error) {
      const pattern = patternToList(error);
      if (pattern === null) throw error;
      if (round > LISTINGS_MAX) {
        throw new RedisError(
          `ERR the script needs more than ${LISTINGS_MAX} listings of keys: nothing was written`,
        );
      }
      // The first run may have been a combiner's, whose error does not tell SCAN from KEYS.
      if (inputs.scanPages === undefined) inputs.scanPages = new ScanPages();
      else if (inputs.scanPages.wanted) await addRange(store, inputs.scanPages, inputs.scanPages.wanted);
      else {
        listings.push([pattern, await keys(store, [pattern])]);
        checkReplyBytes(replyBytes(listings));
      }
    }
  }
}

export async function scriptCommand(
  store: RedisStore,
  [what = '', ...args]: readonly string[],
): Promise<Reply> {
  const texts = textsOf(store);
  switch (what.toUpperCase()) {
    case 'LOAD': {
      if (args.length !== 1) throw wrongArguments('script|load');
      const { sha, text } = (await loadScripting()).scriptOf(args[0] ?? '');
      await texts.store(sha, text);
      return sha;
    }
    case 'EXISTS': {
      if (args.length === 0) throw wrongArguments('script|exists');
      const found: number[] = [];
      for (const sha of args) found.push((await texts.find(sha)) === undefined ? 0 : 1);
      return found;
    }
    case 'FLUSH':
      if (!/^(A?SYNC)?$/i.test(args.join(' ')))
        throw new RedisError('ERR SCRIPT FLUSH only support SYNC|ASYNC option');
      await texts.flush();
      return OK;
    case 'KILL':
      throw new RedisError('NOTBUSY No scripts in execution right now.');
    default:
      throw new RedisError("ERR unknown subcommand: 'script' has LOAD, EXISTS, FLUSH and KILL");
  }
}

// The commands of `roundel` that talk to an edge, here or deployed. Each loads what it needs when it is called.
import { Command, InvalidArgumentError, Option } from 'commander';
import type { ApiClient } from '../worker/api/client.ts';
import type { Output } from './admin/look.ts';
import type { ResizeFlags } from './admin/resize.ts';
import { ROUNDEL } from './support/repository.ts';
import { shellQuoted } from './support/shell-quoted.ts';
import { StartError } from './support/start-error.ts';

const TOP_EVERY_MS = 2_000;

interface Common {
  readonly url?: string;
  readonly token?: string;
  readonly state?: string;
  readonly json?: boolean;
}

/** `false` ends the program with status 1: something is wrong. */
type Action<Given> = (api: ApiClient, output: Output, given: Given, words: string[]) => Promise<unknown>;

const program = new Command(ROUNDEL).description('Looks after an edge, on this machine or deployed.');

function command<Given = object>(
  parent: Command,
  usage: string,
  description: string,
  action: Action<Given>,
  adapt: (command: Command) => void = () => {},
): void {
  const made = parent
    .command(usage, { isDefault: parent.name() === 'shards' && usage === 'list' })
    .description(description)
    .option('--json', 'one JSON value, for programs')
    .option('--url <url>', 'of the edge (default: ROUNDEL_URL, else the edge that runs here)')
    .option('--token <token>', 'default: ROUNDEL_TOKEN, else the one of the edge that runs here')
    .option('--state <folder>', 'of the edge that runs here, if it is not .roundel/state');
  adapt(made);
  made.action(async () => {
    const { clientFor, connectionOf, explained } = await import('./admin/connection.ts');
    const given = made.opts<Common & Given>();
    const output: Output = {
      json: given.json ?? false,
      roundel: ROUNDEL,
      // Not the token: what is printed may be kept.
      flags: (['url', 'state'] as const)
        .map((name) => (given[name] ? ` --${name} ${shellQuoted(given[name])}` : ''))
        .join(''),
      write: (text) => process.stdout.write(text),
    };
    const connection = connectionOf(given, process.env);
    const isWell = await action(clientFor(connection), output, given, made.args).catch((error: unknown) => {
      throw explained(error, connection);
    });
    if (isWell === false) process.exitCode = 1;
  });
}

const look = () => import('./admin/look.ts');
const change = () => import('./admin/change.ts');

function whole(text: string): number {
  if (!/^[1-9]\d{0,8}$/.test(text)) throw new InvalidArgumentError('It must be a whole number from 1.');
  return Number(text);
}
const several = (text: string, before: readonly string[] = []): string[] => [...before, text];

command(
  program,
  'status',
  'Is all well, and if not, what is wrong and what to do? Status 1 if something is.',
  async (api, output) => (await look()).showStatus(api, output),
);
command(program, 'health', 'Every backend: its state, since when, and why.', async (api, output) =>
  (await look()).showHealth(api, output),
);

const shards = program
  .command('shards')
  .description('Where data is stored: look, resize, wait, cancel, rebirth.');
const resizing = () => import('./admin/resize.ts');
command(shards, 'list', 'Every member, and how far it is. The default.', async (api, output) =>
  (await look()).showShards(api, output),
);
command<ResizeFlags>(
  shards,
  'resize',
  'Changes the shards while they serve, by a change of the configuration.',
  async (api, output, flags) => (await resizing()).resize(api, output, flags),
  (made) =>
    made
      .option('--count <n>', 'of key-value shards', whole)
      .option('--count-max <n>', 'up to which that count grows by itself', whole)
      .option('--replicas <n>', '1, 3 or 5', whole)
      .option('--regions <list>', 'one for each replica, such as weur,eeur,enam')
      .option('--cache-count <n>', 'of cache shards', whole)
      .option('--cache-replicas <n>', '1, 3 or 5', whole)
      .option('--cache-region <region>', 'of their first replica')
      .option('--warm-seconds <n>', 'over which the cache moves', (text) => (text === '0' ? 0 : whole(text)))
      .option('--dry-run', 'only tell what would be copied'),
);
command(shards, 'wait', 'Shows the progress of the change, and ends with it.', async (api, output) =>
  (await resizing()).waitForJob(api, output),
);
command(shards, 'cancel', 'Gives up the change, unless the new shards are in use.', async (api, output) =>
  (await resizing()).cancelJob(api, output),
);

command<{ keep?: true; loseData?: true; force?: true }>(
  shards,
  'rebirth <shard>',
  'Gives a shard that has lost a majority of its storage new members.',
  async (api, output, flags, [shard = '']) =>
    (await import('./admin/rebirth.ts')).rebirth(api, output, shard, flags),
  (made) =>
    made
      .option('--keep', "keep the survivor's pairs (recommended)")
      .option('--lose-data', 'start empty')
      .option('--force', 'also if members are only unreachable, or the shard still works'),
);

command(program, 'stats', 'Requests of the last minute, and how each backend does.', async (api, output) =>
  (await look()).showStats(api, output),
);
command(program, 'top', 'The same as stats, again every two seconds.', async (api, output) => {
  for (;;) {
    if (process.stdout.isTTY && !output.json) output.write('\u001b[H\u001b[2J');
    await (await look()).showStats(api, output);
    await new Promise((resolve) => setTimeout(resolve, TOP_EVERY_MS));
  }
});
command<{ limit: number }>(
  program,
  'cache',
  'The URLs and tags that clients ask the cache for most, within the last half hour to hour.',
  async (api, output, { limit }) => (await look()).showCacheUse(api, output, limit),
  (made) => made.option('--limit <n>', 'how many of each', whole, 20),
);
command<{ limit: number; follow?: boolean }>(
  program,
  'events',
  'What happened, the newest last.',
  async (api, output, { limit, follow = false }) => (await look()).showEvents(api, output, limit, follow),
  (made) =>
    made.option('--limit <n>', 'how many', whole, 20).option('--follow', 'go on with what happens next'),
);
command<{ method: string; header?: string[]; clientIp?: string }>(
  program,
  'explain <url>',
  'What would happen to a request: route, cache, backend. Sends nothing.',
  async (api, output, { method, header = [], clientIp }, [url = '']) => {
    const headers = Object.fromEntries(
      header.map((line) => [line.replace(/:.*/s, ''), line.replace(/^[^:]*:\s*/, '')]),
    );
    return (await look()).showExplanation(api, output, {
      url,
      method,
      headers,
      ...(clientIp ? { clientIp } : {}),
    });
  },
  (made) =>
    made
      .option('--method <method>', 'of the request', 'GET')
      .option('--header <line>', 'such as "Accept: text/html"; may come again', several)
      .option('--client-ip <address>', 'of the client'),
);
interface PurgeFlags {
  readonly tag?: string[];
  readonly prefix?: string[];
  readonly namespace?: string[];
  readonly all?: boolean;
  readonly soft?: boolean;
  readonly dryRun?: boolean;
}
command<PurgeFlags>(
  program,
  'purge [urls...]',
  'Removes cached responses everywhere, and says so when it is done.',
  async (api, output, { tag = [], prefix = [], namespace = [], all = false, soft = false, dryRun }, urls) => {
    const { previewPurge, purge } = await change();
    const selection = { urls, tags: tag, prefixes: prefix, namespaces: namespace, all, soft };
    return dryRun ? previewPurge(api, output, selection) : purge(api, output, selection);
  },
  (made) =>
    made
      .option('--tag <tag>', 'whatever carries it; may come again', several)
      .option('--prefix <url>', 'whatever is below it; may come again', several)
      .option('--namespace <name>', 'of key-value data: emptied', several)
      .option('--all', 'all cached responses')
      .option('--soft', 'make them stale instead')
      .option('--dry-run', 'only count them'),
);
for (const [action, description] of [
  ['drain', 'No new requests for a backend, but those of clients pinned to it.'],
  ['disable', 'No requests for a backend.'],
  ['enable', 'Requests for a backend again.'],
] as const) {
  command(program, `${action} <pool/backend>`, description, async (api, output, _, [name = '']) =>
    (await change()).setBackend(api, output, name, action),
  );
}

const kv = program.command('kv').description('Key-value data: read, write, watch.');
const pairs = () => import('./admin/key-value.ts');
const prefixOption = (made: Command) => made.option('--prefix <text>', 'only keys that begin with it', '');
command(kv, 'get <namespace> <key>', 'Prints a value.', async (api, output, _, [namespace = '', key = '']) =>
  (await pairs()).getPair(api, output, namespace, key),
);
command<{ ttl?: number }>(
  kv,
  'put <namespace> <key> [value]',
  'Stores a value; without one, standard input.',
  async (api, _, { ttl }, [namespace = '', key = '', value = null]) =>
    (await pairs()).putPair(api, [namespace, key], value, ttl),
  (made) => made.option('--ttl <seconds>', 'lifetime (default: until it is deleted)', whole),
);
command(
  kv,
  'delete <namespace> <key>',
  'Removes a pair.',
  async (api, _output, _, [namespace = '', key = '']) => (await pairs()).deletePair(api, namespace, key),
);
command<{ prefix: string }>(
  kv,
  'list <namespace>',
  'All keys, in order.',
  async (api, output, { prefix }, [namespace = '']) =>
    (await pairs()).listPairs(api, output, namespace, prefix),
  prefixOption,
);
command(
  kv,
  'import <namespace> <file>',
  'Stores the pairs of a file for `wrangler kv bulk put`, or from `wrangler kv bulk get`. Safe to run again.',
  async (api, output, _, [namespace = '', file = '']) =>
    (await import('./admin/import.ts')).importPairs(api, output, namespace, file),
);
command(kv, 'namespaces', 'All namespaces that have pairs, in order.', async (api, output) =>
  (await pairs()).listNames(api, output, null),
);
command(
  kv,
  'groups <namespace>',
  'All groups of a namespace that have pairs, in order.',
  async (api, output, _, [namespace = '']) => (await pairs()).listNames(api, output, namespace),
);
command<{ prefix: string }>(
  kv,
  'watch <namespace>',
  'A line for each pair that changes from now on.',
  async (api, output, { prefix }, [namespace = '']) =>
    (await pairs()).watchPairs(api, output, namespace, prefix),
  prefixOption,
);

const config = program.command('config').description('The configuration: read, check, change, go back.');
command(
  config,
  'get [version]',
  'Prints the one in use, or an earlier one.',
  async (api, output, _, [version]) =>
    (await change()).getConfig(api, output, version === undefined ? null : whole(version)),
);
command(config, 'check <file>', 'Would it be taken? Changes nothing.', async (api, output, _, [file = '']) =>
  (await change()).tryConfig(api, output, file, false),
);
command(
  config,
  'diff <file>',
  'What it would change, and which keys would move.',
  async (api, output, _, [file = '']) => (await change()).tryConfig(api, output, file, true),
);
command(
  config,
  'put <file>',
  'Uses it from now on; - reads standard input.',
  async (api, output, _, [file = '']) => (await change()).putConfig(api, output, file),
);
command(config, 'history', 'All versions, the newest first.', async (api, output) =>
  (await change()).showHistory(api, output),
);
command(
  config,
  'rollback <version>',
  'Uses the content of an earlier version again.',
  async (api, output, _, [version = '']) => (await change()).rollBack(api, output, whole(version)),
);

command<{ consistency: string }>(
  program,
  'export <file>',
  'Saves all key-value data and the configuration, secrets included. A name ending in .gz is compressed.',
  async (api, output, { consistency }, [file = '']) =>
    (await import('./admin/export.ts')).exportTo(api, output, file, consistency),
  (made) =>
    made.addOption(
      new Option('--consistency <level>', 'any: from whichever replica answers, also without a majority')
        .choices(['linearizable', 'any'])
        .default('linearizable'),
    ),
);
command<{ config: boolean; dryRun?: boolean; replace?: boolean }>(
  program,
  'restore <file>',
  'Verifies an export, then fills a deployment without key-value data from it. Run it again if it was interrupted.',
  async (api, output, { config, dryRun = false, replace = false }, [file = '']) =>
    (await import('./admin/restore.ts')).restoreFrom(api, output, file, { config, dryRun, replace }),
  (made) =>
    made
      .option('--replace', 'replace ALL key-value data by that of the file, at one instant')
      .option('--no-config', 'keep the configuration in use')
      .option('--dry-run', 'only verify the file and its configuration'),
);

command(program, 'metrics', "Everything that is counted, in Prometheus's format.", async (api, output) =>
  output.write(await api.metrics()),
);
command(
  program,
  'api <method> <path> [body]',
  'Any call of the API: api GET pools/web',
  async (api, output, _, words) => {
    const [method = '', path = '', body] = words;
    const text = await api.text(`/v1/${path.replace(/^\/?(v1\/)?/, '')}`, {
      method: method.toUpperCase(),
      ...(body === undefined ? {} : { body }),
    });
    output.write(text.endsWith('\n') || text === '' ? text : `${text}\n`);
  },
);

// Whoever reads the output may stop in the middle.
process.stdout.on('error', () => process.exit(0));
try {
  await program.parseAsync();
} catch (error) {
  if (!(error instanceof StartError || error instanceof InvalidArgumentError)) throw error;
  console.error(`roundel: ${error.message}`);
  process.exitCode = 1;
}

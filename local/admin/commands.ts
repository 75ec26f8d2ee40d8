// Declares the admin commands of the `roundel` CLI with their flags and help texts. Each command imports its
// implementation only when it runs, so that the CLI starts quickly.
import { Command, InvalidArgumentError, Option } from 'commander';
import { sleep } from '../../runtime/waiting.ts';
import { ROUNDEL } from '../support/repository.ts';
import type { BackendFlags, ChangeFlags } from './backends.ts';
import type { RestoreFlags } from './backup/restore.ts';
import type { ReplaceFlags } from './config/config.ts';
import { suggestingFullUrl } from './full-url.ts';
import type { ResizeFlags } from './resize.ts';
import { command } from './run.ts';
import { Failure } from './support/failure.ts';

const TOP_EVERY_MS = 2_000;

export const program = new Command(ROUNDEL).description('Manages an edge, local or deployed.').exitOverride();

const inspection = () => import('./inspect.ts');

const POSITIVE = /^[1-9]\d{0,14}$/;

function positiveInteger(text: string): number {
  if (!POSITIVE.test(text)) throw new InvalidArgumentError('It must be a positive integer.');
  return Number(text);
}
function number(text: string): number {
  if (!/^\d+(\.\d+)?$/.test(text)) throw new InvalidArgumentError('It must be a number, 0 or more.');
  return Number(text);
}
function fencingToken(text: string): number {
  if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
  throw new InvalidArgumentError('It must be an integer below 2^53.');
}
function versionIn(text: string): number {
  if (POSITIVE.test(text)) return Number(text);
  throw new Failure('usage', `Invalid version ${JSON.stringify(text)}: it must be a positive integer`);
}
const collect = (text: string, before: readonly string[] = []): string[] => [...before, text];
function collectShards(text: string, before: readonly number[] = []): number[] {
  if (!/^\d{1,3}$/.test(text)) throw new InvalidArgumentError('It must be the number of a shard.');
  return [...before, Number(text)];
}

command(
  program,
  'status',
  'Lists current problems and their remedies. Exit status 1 if one is an error.',
  async (cli, _flags, _words, connection) => (await inspection()).showStatus(cli, connection),
);
command<{ timeout: number }>(
  program,
  'verify',
  'Checks that a deployment works, without changing its configuration or data. Exit status 1 if a check fails.',
  async (cli, { timeout }, _, connection) => (await import('./verify.ts')).verify(cli, timeout, connection),
  (cmd) => cmd.option('--timeout <seconds>', 'time limit of the checks', positiveInteger, 75),
);
command(program, 'health', 'Shows the health of every backend.', async (cli) =>
  (await inspection()).showHealth(cli),
);

const shards = program.command('shards').description('Lists, resizes or resets the shards.');
const resizing = () => import('./resize.ts');
command(shards, 'list', 'Lists every replica with its role and replication lag. The default.', async (cli) =>
  (await inspection()).showShards(cli),
);
command<ResizeFlags>(
  shards,
  'resize',
  'Changes shard count, replicas or regions online.',
  async (cli, flags) => (await resizing()).resize(cli, flags),
  (cmd) =>
    cmd
      .option('--count <n>', 'number of key-value shards', positiveInteger)
      .option('--count-max <n>', 'limit of automatic growth', positiveInteger)
      .option('--replicas <n>', 'replicas per key-value shard: 1, 3 or 5', positiveInteger)
      .option('--regions <list>', 'one for each replica, such as weur,eeur,enam')
      .option('--cache-count <n>', 'number of cache shards', positiveInteger)
      .option('--cache-replicas <n>', 'replicas per cache shard: 1, 3 or 5', positiveInteger)
      .option('--cache-region <region>', "region of a cache shard's first replica")
      .option('--warm-seconds <n>', 'duration of the move to new cache shards', (text) =>
        text === '0' ? 0 : positiveInteger(text),
      )
      .option('--dry-run', 'only show what would be copied'),
);
command(
  shards,
  'wait',
  'Waits for the running shard job, and shows its progress. Exit status 1 if it gets cancelled.',
  async (cli) => (await resizing()).waitForJob(cli),
);
command(shards, 'cancel', 'Cancels the running shard job, unless the new shards are in use.', async (cli) =>
  (await resizing()).cancelJob(cli),
);

command<{ keep?: true; loseData?: true; force?: true }>(
  shards,
  'rebirth <shard>',
  'Disaster recovery: resets a shard that has lost a majority of its replicas.',
  async (cli, flags, [shard = '']) => (await import('./rebirth.ts')).resetShard(cli, shard, flags),
  (cmd) =>
    cmd
      .option('--keep', "keep the surviving replica's data (recommended)")
      .option('--lose-data', 'start empty')
      .option('--force', 'also if replicas are only unreachable, or the shard still works'),
);

const backups = program
  .command('backups')
  .description('Lists, holds or releases the backups that retention must not delete.');
const heldBackups = () => import('./backup/held-backups.ts');
command(backups, 'held', 'Lists the held backups.', async (cli) => (await heldBackups()).showHeld(cli));
command(
  backups,
  'hold <file>',
  'Keeps a scheduled backup until it is released.',
  async (cli, _, [file = '']) => (await heldBackups()).hold(cli, file),
);
command(
  backups,
  'release <file>',
  'Lets retention delete a held backup that you will not restore.',
  async (cli, _, [file = '']) => (await heldBackups()).release(cli, file),
);

command(
  program,
  'stats',
  'Shows requests, errors and cache hits of the last minute, and latency by backend.',
  async (cli) => (await inspection()).showStats(cli),
);
command(program, 'top', 'Repeats stats every two seconds; with --json, one value per line.', async (cli) => {
  for (;;) {
    if (process.stdout.isTTY && !cli.output.json) cli.output.write('\u001b[H\u001b[2J');
    await (await inspection()).showStats(cli);
    await sleep(TOP_EVERY_MS);
  }
});
command<{ limit: number }>(
  program,
  'cache',
  'Lists the most requested URLs and tags of the last 30 to 60 minutes, with their hit ratios, and why responses are not cached.',
  async (cli, { limit }) => (await inspection()).showCacheUse(cli, limit),
  (cmd) => cmd.option('--limit <n>', 'number of URLs, and of tags', positiveInteger, 20),
);
const traffic = () => import('./traffic.ts');
command<{ minutes: number; limit: number }>(
  program,
  'traffic',
  'Shows errors and latency by route and backend, the URLs that fail or are slow, and the latest failed requests.',
  async (cli, { minutes, limit }) => (await traffic()).showTraffic(cli, minutes, limit),
  (cmd) =>
    cmd
      .option('--minutes <n>', 'how far to look back, up to 60', positiveInteger, 15)
      .option('--limit <n>', 'length of each list, up to 50', positiveInteger, 10),
);
command<{ route?: string; status?: string; cache?: string }>(
  program,
  'tail',
  'Prints live requests; with --json, one value per line.',
  async (cli, { route, status, cache }) => (await traffic()).showTail(cli, { route, status, cache }),
  (cmd) =>
    cmd
      .option('--route <id>', 'only requests on this route')
      .option('--status <status>', 'such as 404 or 5xx; "failed" includes truncated responses')
      .option('--cache <result>', 'hit, miss, bypass, none, or a reason such as private'),
);
command<{ limit: number; follow?: boolean; requestId?: string }>(
  program,
  'events',
  'Lists recent events, oldest first.',
  async (cli, { limit, follow = false, requestId }) => {
    const { showEvents, showRequest } = await import('./events.ts');
    return requestId === undefined ? showEvents(cli, limit, follow) : showRequest(cli, requestId);
  },
  (cmd) =>
    cmd
      .option('--limit <n>', 'number of events', positiveInteger, 20)
      .option('--request-id <id>', 'show why the request with this id, from an error page, failed')
      .option('--follow', 'keep printing new events; with --json, one value per line'),
);
command<{ method: string; header?: string[]; clientIp?: string }>(
  program,
  'explain <url>',
  'Shows the route, cache decision and backend for a request, without sending it.',
  async (cli, { method, header = [], clientIp }, [url = ''], connection) => {
    const headers = Object.fromEntries(
      header.map((line) => [line.replace(/:.*/s, ''), line.replace(/^[^:]*:\s*/, '')]),
    );
    const shown = (await inspection()).showExplanation(cli, {
      url,
      method,
      headers,
      ...(clientIp ? { clientIp } : {}),
    });
    return suggestingFullUrl(shown, [url], connection);
  },
  (cmd) =>
    cmd
      .option('--method <method>', 'request method', 'GET')
      .option('--header <line>', 'request header, such as "Accept: text/html"; repeatable', collect)
      .option('--client-ip <address>', 'client IP address'),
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
  'Purges cached responses everywhere. Exit status 1 until every shard has confirmed.',
  async (
    cli,
    { tag = [], prefix = [], namespace = [], all = false, soft = false, dryRun },
    urls,
    connection,
  ) => {
    const { previewPurge, purge } = await import('./purge.ts');
    const tags = namespace.length > 0 && tag.length > 0 ? { keyTags: tag } : { tags: tag };
    const selection = { urls, ...tags, prefixes: prefix, namespaces: namespace, all, soft };
    const call = (dryRun ? previewPurge : purge)(cli, selection);
    return suggestingFullUrl<unknown>(call, [...urls, ...prefix], connection);
  },
  (cmd) =>
    cmd
      .option('--tag <tag>', 'responses with this tag, or with --namespace its keys; repeatable', collect)
      .option('--prefix <url>', 'URLs with this prefix; repeatable', collect)
      .option(
        '--namespace <name>',
        'delete keys of this namespace instead: all, or those with --tag; repeatable',
        collect,
      )
      .option('--all', 'all cached responses')
      .option('--soft', 'mark responses stale instead')
      .option('--dry-run', 'only count the entries'),
);

const waitOption = (cmd: Command) =>
  cmd.option('--wait', 'return once the change applies to every new request');

const backends = () => import('./backends.ts');
for (const [action, description] of [
  ['drain', 'Stops new requests to a backend, except those of sticky sessions.'],
  ['disable', 'Stops all requests to a backend.'],
  ['enable', 'Puts a drained, disabled or ejected backend back into service.'],
] as const) {
  command<ChangeFlags>(
    program,
    `${action} <pool/backend>`,
    description,
    async (cli, flags, [name = '']) => (await backends()).setBackend(cli, name, action, flags),
    waitOption,
  );
}
const backend = program.command('backend').description('Adds or removes a backend.');
const changeOptions = (cmd: Command) => waitOption(cmd).option('--dry-run', 'only show the change');
command<BackendFlags>(
  backend,
  'add <pool/backend> <url>',
  'Adds a backend to a pool. Fails if its id exists with other settings.',
  async (cli, flags, [name = '', url = '']) => (await backends()).addBackend(cli, [name, url], flags),
  (cmd) =>
    changeOptions(cmd)
      .option('--weight <n>', 'relative share of the traffic (default: 1)', number)
      .option('--priority <n>', 'failover tier; the lowest is used first (default: 0)', number)
      .option('--region <region>', 'location, for preferRegion')
      .option('--host-header <host>', 'Host header of requests to it')
      .option('--tls-server-name <name>', 'name that its certificate must have'),
);
command<ChangeFlags>(
  backend,
  'remove <pool/backend>',
  'Removes a backend from its pool.',
  async (cli, flags, [name = '']) => (await backends()).removeBackend(cli, name, flags),
  changeOptions,
);

const kv = program.command('kv').description('Reads, writes and watches key-value data.');
const keyValue = () => import('./key-value/key-value.ts');
const prefixOption = (cmd: Command) => cmd.option('--prefix <text>', 'only keys with this prefix', '');
command(kv, 'get <namespace> <key>', 'Prints a value.', async (cli, _, [namespace = '', key = '']) =>
  (await keyValue()).getEntry(cli, namespace, key),
);
command<{ ttl?: number }>(
  kv,
  'put <namespace> <key> [value]',
  'Stores a value; without one, standard input.',
  async (cli, { ttl }, [namespace = '', key = '', value = null]) =>
    (await keyValue()).putEntry(cli, [namespace, key], value, ttl),
  (cmd) => cmd.option('--ttl <seconds>', 'TTL (default: no expiry)', positiveInteger),
);
command(kv, 'delete <namespace> <key>', 'Deletes a key.', async (cli, _, [namespace = '', key = '']) =>
  (await keyValue()).deleteEntry(cli, namespace, key),
);
command<{ prefix: string }>(
  kv,
  'list <namespace>',
  'Lists the keys, sorted.',
  async (cli, { prefix }, [namespace = '']) => (await keyValue()).listKeys(cli, namespace, prefix),
  prefixOption,
);
command(
  kv,
  'import <namespace> <file>',
  'Imports the entries of a file for `wrangler kv bulk put`, or from `wrangler kv bulk get`. Safe to run again.',
  async (cli, _, [namespace = '', file = '']) =>
    (await import('./key-value/import.ts')).importEntries(cli, namespace, file),
);
command(kv, 'namespaces', 'Lists the namespaces that have keys.', async (cli) =>
  (await keyValue()).listNames(cli, null),
);
command(
  kv,
  'groups <namespace>',
  'Lists the groups of a namespace that have keys.',
  async (cli, _, [namespace = '']) => (await keyValue()).listNames(cli, namespace),
);
command<{ prefix: string }>(
  kv,
  'watch <namespace>',
  'Prints a line for each change of a key; with --json, one value per line.',
  async (cli, { prefix }, [namespace = '']) => (await keyValue()).watchKeys(cli, namespace, prefix),
  prefixOption,
);

const config = program
  .command('config')
  .description('Reads, checks, changes or rolls back the configuration.');
const configuring = () => import('./config/config.ts');
const replaceOptions = (cmd: Command) =>
  waitOption(cmd).option('--if-version <n>', 'fail unless this version is in use', positiveInteger);
command<{ withVersion?: true }>(
  config,
  'get [version]',
  'Prints the current or an earlier configuration, and its version on standard error.',
  async (cli, { withVersion = false }, [version]) =>
    (await configuring()).getConfig(cli, version === undefined ? version : versionIn(version), withVersion),
  (cmd) =>
    cmd.option(
      '--with-version',
      'print {version, config}, which put accepts only while that version is in use',
    ),
);
command(
  config,
  'check <file>',
  'Validates a file; offline if no edge is named or running. Exit status 1 if it is invalid.',
  async (cli, _, [file = '']) => (await configuring()).tryConfig(cli, file, false),
  () => {},
  async (output, [file = '']) => (await import('./config/check-offline.ts')).checkOffline(output, file),
);
command(
  config,
  'diff <file>',
  'Shows what a file would change, and how many keys would move to other backends.',
  async (cli, _, [file = '']) => (await configuring()).tryConfig(cli, file, true),
);
command<ReplaceFlags>(
  config,
  'put <file>',
  'Replaces the configuration and prints the changes; - reads standard input.',
  async (cli, flags, [file = '']) => (await configuring()).putConfig(cli, file, flags),
  replaceOptions,
);
command(config, 'history', 'Lists the versions, newest first, and what the last ten changed.', async (cli) =>
  (await import('./config/config-history.ts')).showHistory(cli),
);
command<ReplaceFlags>(
  config,
  'rollback <version>',
  'Makes a new version with the content of an earlier one, and prints the changes.',
  async (cli, flags, [version = '']) => (await configuring()).rollBack(cli, versionIn(version), flags),
  replaceOptions,
);
command(
  program,
  'reload',
  "Applies the local edge's configuration file, in place of any changes made through the API, and prints the changes.",
  async (cli, _flags, _words, connection) => (await import('./config/reload.ts')).reload(cli, connection),
);

command<{ consistency: string }>(
  program,
  'export <file>',
  'Saves all key-value data and the configuration, secrets included. A name ending in .gz is compressed.',
  async (cli, { consistency }, [file = '']) =>
    (await import('./backup/export.ts')).exportTo(cli, file, consistency),
  (cmd) =>
    cmd.addOption(
      new Option('--consistency <level>', 'any: from whichever replica responds, also without a majority')
        .choices(['linearizable', 'any'])
        .default('linearizable'),
    ),
);
command<RestoreFlags>(
  program,
  'restore <file>',
  'Verifies an export, then fills a deployment without key-value data from it. Run it again if it was interrupted.',
  async (cli, flags, [file = '']) => (await import('./backup/restore.ts')).restoreFrom(cli, file, flags),
  (cmd) =>
    cmd
      .option(
        '--replace',
        'replace ALL key-value data by that of the file, atomically; with --namespace, only that namespace',
      )
      .option(
        '--namespace <name>',
        'restore only the missing keys of this namespace, and no configuration (repeatable)',
        collect,
      )
      .option(
        '--shard <n>',
        'restore only the missing keys of this lost shard, and no configuration (repeatable)',
        collectShards,
      )
      .option('--fence <token>', 'the highest fencing token that is known to have been issued', fencingToken)
      .option('--no-config', 'keep the configuration in use')
      .option('--dry-run', 'only verify the file, and show what would be restored'),
);

command(
  program.command('alerts').description('Alert webhooks: test.'),
  'test [index]',
  'Sends a test alert to every webhook in `alerts`, or to one. Exit status 1 if one fails.',
  async (cli, _, [index]) => (await import('./alerts.ts')).testAlerts(cli, index),
);
command(program, 'metrics', "Prints all metrics in Prometheus's text format.", async (cli) =>
  (await import('./raw.ts')).showMetrics(cli),
);
command(
  program,
  'api <method> <path> [body]',
  'Calls any endpoint of the admin API: api GET pools/web',
  async (cli, _, words) => (await import('./raw.ts')).callApi(cli, words),
);

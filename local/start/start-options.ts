// The command line of `npm start` and `roundel start`.
import { Command, CommanderError, InvalidArgumentError } from 'commander';
import { isLoopbackUrl } from '../support/local-address.ts';
import { isPackage } from '../support/repository.ts';
import { StartError } from '../support/start-error.ts';
import { versionOfPackage } from '../support/version-of-package.ts';
import { type ClusterOptions, clusterOptionsOf } from './cluster/cluster-options.ts';
import { type Origins, originsOf, withOriginFlags } from './config/origins-config.ts';

export interface StartOptions {
  readonly port: number;
  readonly host: string;
  readonly origins: Origins | null;
  /** As given: relative to the caller's folder. */
  readonly config: string | null;
  readonly state: string | null;
  readonly accessLog: string | null;
  readonly backups: string | null;
  readonly redisPort: number | null;
  /** null: as many as suit this machine. */
  readonly processes: number | null;
  /** One workerd opens its own ports, and nothing uses a Unix socket. */
  readonly plain: boolean;
  /** Absent for a single server. */
  readonly cluster?: ClusterOptions;
  readonly drainSeconds: number;
  readonly mocks: boolean;
  readonly mockPort: number;
  /** `--mock-port` asks for the mocks, whatever the configuration is. */
  readonly isMockPortGiven: boolean;
}

const COMMAND = isPackage ? 'roundel start' : 'npm start --';
const PORT_MAX = 65_535;
const DRAIN_SECONDS_MAX = 86_400;
const PROCESSES_MAX = 128;
const UNSET = { config: null, state: null, accessLog: null, backups: null, redisPort: null, processes: null };

function integerUpTo(max: number, min = 0): (text: string) => number {
  return (text) => {
    if (/^\d{1,5}$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
    throw new InvalidArgumentError(`It must be ${min}–${max}.`);
  };
}

function notEmpty(text: string): string {
  if (text === '') throw new InvalidArgumentError('It must not be empty.');
  return text;
}

/** `help` is the text to print for `--help` or `--version`. Throws a StartError for anything that it does not know. */
export function parseStartOptions(args: readonly string[]): StartOptions | { readonly help: string } {
  let helpText = '';
  const command = withOriginFlags(new Command(COMMAND))
    .description('Runs the edge on this machine, on workerd, until Ctrl-C.')
    .usage('[options]')
    .option('--port <n>', 'HTTP port, 0 = any free port', integerUpTo(PORT_MAX), 8787)
    .option('--host <address>', 'address to listen on', notEmpty, '127.0.0.1')
    .option(
      '--config <file>',
      'configuration file, applied if it changed since it was last loaded (default: roundel.json, else a demo)',
      notEmpty,
    )
    .option(
      '--state <folder>',
      `state directory (default: .roundel/state in ${isPackage ? 'the current directory' : 'the repository'})`,
      notEmpty,
    )
    .option(
      '--redis-port <n>',
      'port for Redis clients, 0 = any free port (default: none)',
      integerUpTo(PORT_MAX),
    )
    .option(
      '--processes <n>',
      'number of workerd processes (default: one per core, 3 on two cores, at most 8)',
      integerUpTo(PROCESSES_MAX, 1),
    )
    .option(
      '--backups <folder>',
      'destination of the scheduled backups (`backup` in the configuration)',
      notEmpty,
    )
    .option('--access-log <file>', 'write one JSON line per request; - for stdout', notEmpty)
    .option(
      '--drain-seconds <n>',
      'graceful shutdown timeout for requests in flight',
      integerUpTo(DRAIN_SECONDS_MAX),
      30,
    )
    .option(
      '--plain',
      'one process without inherited or Unix sockets, as always on Windows',
      process.platform === 'win32',
    )
    .option(
      '--cluster <s3://bucket/prefix>',
      'serve as one with the other servers that use this bucket (experimental)',
    )
    .option('--cluster-address <host:port>', 'private address to listen on for those servers')
    .option('--cluster-advertise <host:port>', 'address at which they reach this server, if that is another')
    .option('--no-mocks', 'do not start the four mock origins or load the demo configuration')
    .option(
      '--mock-port <n>',
      'port of the first mock origin, 0 = any free ports',
      integerUpTo(PORT_MAX - 3),
      9001,
    )
    .version(versionOfPackage(), '--version', 'print the version')
    .addHelpText(
      'after',
      '\nSIGTERM and SIGINT drain and stop, as does SIGHUP in a terminal.\nSIGUSR2 reloads the file and reopens the access log.\n\n' +
        'ROUNDEL_ADMIN_TOKEN sets the admin token; without it one is generated and kept in the state ' +
        'directory.\nROUNDEL_AFFINITY_SECRET signs sticky session cookies; outside a cluster it is generated likewise.\n' +
        'ROUNDEL_REGION (weur, EU, …) sets the location of this edge, for pools with preferRegion.\n' +
        'ROUNDEL_CLUSTER_KEY authenticates the servers of a cluster, and the AWS_* variables select its store.',
    )
    .exitOverride()
    .configureOutput({
      writeOut: (text) => {
        helpText += text;
      },
      writeErr: () => {},
    });
  try {
    command.parse(args, { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    if (error.exitCode === 0) return { help: helpText };
    const sentence = error.message.replace(/^error: /, '').replaceAll(/\s*\n\s*/g, ' ');
    throw new StartError(`${sentence} (${COMMAND} --help lists the options)`);
  }
  const {
    origin,
    hostHeader,
    passHost,
    ttl,
    trustedProxy,
    cluster: bucket,
    clusterAddress,
    clusterAdvertise,
    ...rest
  } = command.opts();
  const cluster = clusterOptionsOf({ ...rest, cluster: bucket, clusterAddress, clusterAdvertise });
  const origins = originsOf({ origin, hostHeader, passHost, ttl, trustedProxy });
  const { config, host, port } = rest;
  if (origins !== null && config !== undefined)
    throw new StartError(
      `Cannot use both --origin and --config: add the origins to ${config}, or start without it`,
    );
  if (rest.plain && rest.backups !== undefined)
    throw new StartError(
      '--backups needs a Unix socket, which a plain start lacks: use `roundel export`, or WSL on Windows',
    );
  const isOwnHost = (url: string) =>
    new URL(url).hostname === host ||
    (isLoopbackUrl(url) && ['localhost', '127.0.0.1', '0.0.0.0', '::'].includes(host));
  const own = origins?.urls.find((url) => isOwnHost(url) && new URL(url).port === String(port));
  if (own) throw new StartError(`The origin ${own} has the edge's own address: choose another --port`);
  const isMockPortGiven = command.getOptionValueSource('mockPort') === 'cli';
  // The mock origins of one machine are of no use to the others.
  return {
    ...UNSET,
    origins,
    isMockPortGiven,
    ...rest,
    ...(cluster && { cluster, mocks: false }),
  } as StartOptions;
}

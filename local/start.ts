// `npm start` in a clone, `roundel start` of a package: the edge on plain workerd with durable state, four mock origins and a demo configuration.
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { openAccessLog } from './access-log.ts';
import { ADDRESS_FILE } from './admin/connection.ts';
import { bracketed } from './call-edge.ts';
import { checkPorts } from './check-ports.ts';
import { ClockWatch } from './clock-watch.ts';
import { DEMO_ORIGINS, demoConfig, isDemoConfig } from './demo-config.ts';
import { rolesOf } from './edge-processes.ts';
import { adoptionOf, type InitialConfig, readConfigFile } from './initial-config.ts';
import { keepRunning } from './keep-running.ts';
import { limitsInFlight, processesToRun } from './processes-to-run.ts';
import { callersFolder, isPackage, ROUNDEL, repository } from './repository.ts';
import { type ServedEdge, type ServeOptions, serveEdge } from './serve-edge.ts';
import { shellQuoted } from './shell-quoted.ts';
import { StartError, sentenceOf } from './start-error.ts';
import { startMocks } from './start-mocks.ts';
import { parseStartOptions, type StartOptions } from './start-options.ts';
import { openStateFolder } from './state-folder.ts';
import { NewsTeller } from './tell-news.ts';
import { welcome } from './welcome.ts';
import { whenAbandoned } from './when-abandoned.ts';
import { workerSettings } from './worker-settings.ts';

const log = (line: string) => console.error(line);
const say = (line: string) => log(`roundel: ${line}`);

const LOOK_AT_CLOCK_EVERY_MS = 1_000;

/** What was started, in order: undone backwards, once. */
const undo: (() => Promise<void> | void)[] = [];
let ending: Promise<void> | null = null;

function stopAll(): Promise<void> {
  ending ??= (async () => {
    for (const step of undo.splice(0).reverse()) await step();
  })();
  return ending;
}

async function end(status: number): Promise<never> {
  await stopAll();
  process.exit(status);
}

async function start(options: StartOptions): Promise<void> {
  const settings = workerSettings(process.env);
  const folder = callersFolder();
  const takeAccessLine = options.accessLog === null ? null : openAccessLog(options.accessLog, folder, say);
  const file = options.config === null ? null : readConfigFile(options.config, folder);
  const usualState = join(isPackage ? folder : repository, '.roundel/state');
  const state = await openStateFolder(options.state === null ? usualState : resolve(folder, options.state));
  undo.push(state.release);
  await checkPorts([
    { host: options.host, port: options.port, what: 'the edge', flag: '--port' },
    ...(options.redisPort === null
      ? []
      : [{ host: options.host, port: options.redisPort, what: 'Redis clients', flag: '--redis-port' }]),
    ...(options.mocks ? DEMO_ORIGINS : []).map((name, i) => ({
      host: '127.0.0.1',
      port: options.mockPort === 0 ? 0 : options.mockPort + i,
      what: `mock origin ${name}`,
      flag: '--mock-port',
    })),
  ]);

  let config: InitialConfig | null = file;
  if (options.mocks) {
    const mocks = await startMocks({
      names: DEMO_ORIGINS,
      firstPort: options.mockPort,
      onEnd: (name) => {
        // A signal to the whole group reaches them as well.
        if (!ending) say(`mock origin ${name} has ended`);
      },
    });
    undo.push(mocks.stop);
    config ??= { type: 'demo', text: JSON.stringify(demoConfig(mocks.urls)) };
  }
  const adminToken = settings.ROUNDEL_ADMIN_TOKEN ?? state.adminToken();
  const processes = await processesToRun(options.processes, say);
  const serving: ServeOptions = {
    state,
    host: options.host,
    variables: {
      ...settings,
      ROUNDEL_ADMIN_TOKEN: adminToken,
      ...(takeAccessLine ? { ROUNDEL_ACCESS_LOG: 'all' } : {}),
    },
    onLine: (line: string) => {
      if (!takeAccessLine?.(line)) log(line);
    },
    roles: rolesOf(processes),
    ports: [options.port],
    redisPort: options.redisPort ?? undefined,
    prepare: config && adoptionOf(config, state.path, say),
    onBuild: () => say('bundling the Worker (once after every change) …'),
  };
  let edge = await serveEdge(serving);
  if (options.processes === null && processes > 1 && (await limitsInFlight(edge))) {
    say(
      'one process serves: the configuration limits requests in flight (maxInFlight), and several would each count their own',
    );
    await edge.workerd.stop();
    edge = await serveEdge({ ...serving, roles: rolesOf(1), prepare: null });
  }
  undo.push(() => edge.workerd.stop());
  for (const { first, startAgain } of edge.processes) {
    void keepRunning({
      first,
      async startAgain() {
        const again = await startAgain();
        wakeMonitors(edge);
        return again;
      },
      isOver: () => ending !== null,
      say,
      now: Date.now,
      pause: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
    });
  }
  wakeMonitors(edge);
  const clock = new ClockWatch(Date.now, () => performance.now());
  setInterval(() => {
    const backMs = clock.setBackMs();
    if (backMs === 0 || ending) return;
    log(
      `roundel: the clock was set back by ${Math.round(backMs / 1_000)} s: workerd must start anew, or its time stands still`,
    );
    void edge.workerd.stop();
  }, LOOK_AT_CLOCK_EVERY_MS).unref();
  if (!options.mocks && !file && (await servesDemo(edge))) {
    say(
      'this state has the demo configuration, whose four origins --no-mocks leaves out: every page will fail; ' +
        'bring your own with --config, or start without --no-mocks',
    );
  }
  const url = publicUrl(edge, options.host);
  // For the command line.
  writeFileSync(join(state.path, ADDRESS_FILE), `${url}${edge.prefix}\n`);
  const greeting = welcome({ edge, url, adminToken, settings, mocks: options.mocks, file });
  // Whoever reads the access log there reads nothing else.
  if (options.accessLog === '-') log(greeting);
  else console.log(greeting);
  new NewsTeller({
    control: edge.control,
    log: (line) => {
      if (!ending) log(line);
    },
    hint: `roundel: what to do: ${ROUNDEL} status${options.state === null ? '' : ` --state ${shellQuoted(options.state)}`}`,
  }).start();
}

/** Their alarms may lie far ahead: the clock may have been set back since they were set. */
function wakeMonitors({ control }: ServedEdge): void {
  control('/v1/health').catch(() => {});
}

const publicUrl = (edge: ServedEdge, host: string) =>
  host === 'localhost' ? `http://${bracketed(host)}:${edge.ports[0]}` : (edge.urls[0] ?? '');

async function servesDemo({ control }: ServedEdge): Promise<boolean> {
  const { status, body } = await control('/v1/config');
  return status === 200 && isDemoConfig((JSON.parse(body) as { config: unknown }).config);
}

// Serving goes on when nobody reads the output any more.
for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.on(signal, () => void end(0));
}
whenAbandoned(() => void end(1));

try {
  const options = parseStartOptions(process.argv.slice(2));
  if ('help' in options) process.stdout.write(options.help);
  else await start(options);
} catch (error) {
  if (!(error instanceof StartError)) throw error;
  await stopAll();
  say(sentenceOf(error));
  process.exit(1);
}

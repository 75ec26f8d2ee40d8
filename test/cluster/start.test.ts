// What a start with `--cluster` refuses, and what it says, with the real workerd and MinIO.
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { request } from 'node:http';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from 'vitest';
import { findBundle } from '../../local/bundle/find-bundle.ts';
import { callEdge } from '../../local/workerd/call-edge.ts';
import { commandOf } from '../../local/workerd/process-table.ts';
import { reservePort } from '../../tools/bench/harness/reserve-port.ts';
import { temporaryFolder } from '../../tools/bench/harness/temporary-folder.ts';
import { SECRETS } from '../../tools/bench/torture/cluster/servers.ts';
import { type Store, startStore, storeVariables } from '../../tools/bench/torture/cluster/store.ts';
import { SLOWLY } from '../support/cluster/cluster-checks.ts';
import { processesOfGroup } from '../support/local/processes-of-group.ts';
import { roundelAt } from '../support/local/roundel-command.ts';
import { openConnection } from '../support/local/service.ts';
import { endAllStarts, runStart, type StartCommand } from '../support/local/start-command.ts';
import { listen, startLocalServer } from '../support/origins/local-server.ts';
import { programPath } from '../support/programs/program-path.ts';
import { FOR_RELEASE } from '../support/runner/tiers.ts';
import { waitUntil } from '../support/wait-until.ts';

const EXPIRED_TOKEN = '<Error><Code>ExpiredToken</Code></Error>';

let store: Store;
let clusters = 0;
beforeAll(async () => {
  await findBundle({ spareFolder: temporaryFolder('bundle') });
  store = await startStore(programPath('minio'));
});
afterEach(endAllStarts);
afterAll(() => store?.stop());

const newBucket = () => `s3://roundel/start-${clusters++}`;

async function startServer({
  bucket = newBucket(),
  state = temporaryFolder('state'),
  env = {},
  address = '',
  flags = [] as string[],
} = {}) {
  const cluster = ['--cluster', bucket, '--cluster-address', address || `127.0.0.1:${await reservePort()}`];
  return runStart({
    args: ['--port', '0', '--processes', '2', '--state', state, ...cluster, ...flags],
    env: { ...SECRETS, ...storeVariables(`127.0.0.1:${store.port}`), ...env },
  });
}

const startSingle = (state: string) =>
  runStart({ args: ['--port', '0', '--processes', '1', '--no-mocks', '--state', state], env: SECRETS });

const cliOf = async (server: StartCommand) =>
  roundelAt({ url: (await server.ready()).url, adminToken: SECRETS.ROUNDEL_ADMIN_TOKEN });

async function refusalOf(server: StartCommand): Promise<string> {
  // A start that succeeds would never end.
  await expect(server.ready()).rejects.toThrow('ended with 1');
  return server.stderr();
}

async function stop(server: StartCommand): Promise<void> {
  server.child.kill('SIGTERM');
  expect(await server.ended).toBe(0);
}

/** Skips the notice to load balancers, and the handover. A second signal counts only some time after the first. */
async function stopAtOnce({ child, ended }: StartCommand): Promise<void> {
  await waitUntil(() => !child.kill('SIGTERM'), SLOWLY);
  await ended;
}

it('names the remedy for a wrong credential, and does not print it', async () => {
  const said = await refusalOf(await startServer({ env: { AWS_SECRET_ACCESS_KEY: 'wrong-password' } }));
  expect(said).toMatch(/SignatureDoesNotMatch.*AWS_SECRET_ACCESS_KEY/);
  expect(said).not.toContain('wrong-password');
});

it('names a bucket that does not exist', async () => {
  expect(await refusalOf(await startServer({ bucket: 's3://other/site' }))).toMatch(/NoSuchBucket.*create/);
});

it('names a store that cannot be reached', async () => {
  const env = storeVariables(`127.0.0.1:${await reservePort()}`);
  expect(await refusalOf(await startServer({ env }))).toMatch(/refused.*AWS_ENDPOINT_URL_S3/);
});

it('names a cluster address that is in use', async () => {
  const address = `127.0.0.1:${store.port}`;
  expect(await refusalOf(await startServer({ address }))).toMatch(/in use.*--cluster-address/);
});

it('names a certificate that is not trusted, and takes SSL_CERT_FILE', FOR_RELEASE, async () => {
  const [key = '', cert = ''] = ['key', 'cert'].map((name) => join(temporaryFolder('tls'), name));
  const extensions = ['subjectAltName=IP:127.0.0.1', 'basicConstraints=CA:FALSE'].flatMap((one) => [
    '-addext',
    one,
  ]);
  const selfSigned = ['req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-subj', '/CN=store', ...extensions];
  execFileSync('openssl', [...selfSigned, '-keyout', key, '-out', cert], { stdio: 'ignore' });
  const secure = createServer({ key: readFileSync(key), cert: readFileSync(cert) }, (_, response) =>
    response.writeHead(400).end(EXPIRED_TOKEN),
  );
  onTestFinished(() => secure.close().closeAllConnections());
  const env = { AWS_ENDPOINT_URL_S3: (await listen(secure)).replace('http:', 'https:') };
  expect(await refusalOf(await startServer({ env }))).toMatch(/certificate is not trusted.*SSL_CERT_FILE/);
  const trusting = await startServer({ env: { ...env, SSL_CERT_FILE: cert } });
  expect(await refusalOf(trusting)).toMatch(/token has expired.*AWS_CREDENTIALS_FILE/);
});

it('refuses a store that ignores the conditions of writes', async () => {
  const careless = await startLocalServer(async (request, response) => {
    await buffer(request);
    if (request.method === 'GET') response.writeHead(404).end('<Error><Code>NoSuchKey</Code></Error>');
    else response.writeHead(200, { etag: '"a"' }).end();
  });
  onTestFinished(careless.stop);
  const env = storeVariables(new URL(careless.url).host);
  expect(await refusalOf(await startServer({ env }))).toMatch(/conditional writes.*use a store/);
});

it("refuses a single server's state directory, whose data then moves in by export and restore", async () => {
  const state = temporaryFolder('state');
  const first = startSingle(state);
  await (await cliOf(first))('kv', 'put', 'shop', 'kept', 'yes');
  await stop(first);
  expect(await refusalOf(await startServer({ state }))).toMatch(/single server.*export/);
  const file = join(temporaryFolder('export'), 'site.jsonl.gz');
  expect(await (await cliOf(startSingle(state)))('export', file)).toMatchObject({ status: 0 });
  const inCluster = await cliOf(await startServer());
  expect(await inCluster('restore', file)).toMatchObject({ status: 0 });
  expect((await inCluster('kv', 'get', 'shop', 'kept')).stdout).toContain('yes');
});

it("refuses a cluster's state directory to a single server, and to another cluster", async () => {
  const [bucket, state] = [newBucket(), temporaryFolder('state')];
  const member = await startServer({ bucket, state });
  await member.ready();
  await stopAtOnce(member);
  expect(await refusalOf(startSingle(state))).toContain(bucket);
  expect(await refusalOf(await startServer({ state }))).toContain(bucket);
});

it(
  'refuses another key than a running server has, and takes it once that has died',
  FOR_RELEASE,
  async () => {
    const bucket = newBucket();
    const env = { ROUNDEL_CLUSTER_KEY: 'another-key-'.repeat(4) };
    const first = await startServer({ bucket });
    const cli = await cliOf(first);
    expect(await refusalOf(await startServer({ bucket, env }))).toContain('ROUNDEL_CLUSTER_KEY differs');
    expect(await cli('kv', 'put', 'shop', 'kept', 'yes')).toMatchObject({ status: 0 });
    first.signalGroup('SIGKILL');
    const next = await cliOf(await startServer({ bucket, env }));
    await waitUntil(async () => (await next('kv', 'get', 'shop', 'kept')).stdout.includes('yes'));
  },
);

it('refuses the name of a running server', FOR_RELEASE, async () => {
  const [bucket, address] = [newBucket(), `127.0.0.1:${await reservePort()}`];
  await (await startServer({ bucket, address })).ready();
  const twin = await startServer({ bucket, flags: ['--cluster-advertise', address] });
  expect(await refusalOf(twin)).toContain(`Another server runs at ${address}`);
});

it('refuses a store that lacks the cluster which it has joined', FOR_RELEASE, async () => {
  const other = await startStore(programPath('minio'));
  onTestFinished(() => other.stop());
  const again = { bucket: newBucket(), state: temporaryFolder('state') };
  const first = await startServer(again);
  await first.ready();
  await stop(first);
  const env = storeVariables(`127.0.0.1:${other.port}`);
  expect(await refusalOf(await startServer({ ...again, env }))).toMatch(/has none.*AWS_ENDPOINT_URL_S3/);
  await (await startServer(again)).ready();
});

it('warns of another token, and keeps its secrets out of its output, arguments and files', async () => {
  const [bucket, state] = [newBucket(), temporaryFolder('state')];
  const first = await startServer({ bucket });
  await first.ready();
  const second = await startServer({ bucket, state, env: { ROUNDEL_ADMIN_TOKEN: 'another-token' } });
  await second.ready();
  expect(second.stderr()).toContain('ROUNDEL_ADMIN_TOKEN differs');
  expect(first.stderr()).not.toContain('differs');
  const files = readdirSync(state, { recursive: true, encoding: 'utf8' })
    .map((name) => join(state, name))
    .filter((path) => statSync(path, { throwIfNoEntry: false })?.isFile());
  const shown = [
    second.stdout(),
    second.stderr(),
    ...processesOfGroup(second.pid).map(commandOf),
    ...files.map((path) => readFileSync(path, 'latin1')),
  ].join('\n');
  const secrets = [SECRETS.ROUNDEL_CLUSTER_KEY, 'another-token', storeVariables('').AWS_SECRET_ACCESS_KEY];
  const controls = [bucket, '--control-fd', 'advertise ='];
  expect([...secrets, ...controls].filter((text) => shown.includes(text))).toEqual(controls);
});

it(
  'names a wrong clock and an expired token, and waits if it has joined before, but not with a wrong credential',
  FOR_RELEASE,
  async () => {
    let fault: 'clock' | 'token' | 'down' | null = null;
    const proxy = await startLocalServer((incoming, response) => {
      if (fault === 'down') return void response.destroy();
      if (fault === 'token') return void response.writeHead(400).end(EXPIRED_TOKEN);
      const { method, url: path, headers } = incoming;
      const forwarded = request({ host: '127.0.0.1', port: store.port, method, path, headers }, (reply) => {
        const shift = fault === 'clock' && { date: new Date(Date.now() + 600_000).toUTCString() };
        reply.pipe(response.writeHead(reply.statusCode ?? 502, { ...reply.headers, ...shift }));
      });
      incoming.pipe(forwarded.on('error', () => response.destroy()));
    });
    onTestFinished(proxy.stop);
    const again = {
      bucket: newBucket(),
      state: temporaryFolder('state'),
      env: storeVariables(new URL(proxy.url).host),
    };
    const first = await startServer(again);
    const cli = await cliOf(first);
    fault = 'clock';
    await waitUntil(async () => /cannot use the bucket: .*clock/.test((await cli('status')).stdout), SLOWLY);
    fault = 'token';
    await waitUntil(
      async () => /cannot use the bucket: .*token has expired/.test((await cli('status')).stdout),
      SLOWLY,
    );
    await stopAtOnce(first);
    fault = null;
    const env = { ...again.env, AWS_ACCESS_KEY_ID: 'nobody' };
    expect(await refusalOf(await startServer({ ...again, env }))).toContain('InvalidAccessKeyId');
    fault = 'down';
    const second = await startServer(again);
    await waitUntil(() => /AWS_ENDPOINT_URL_S3.*keeps trying/.test(second.stderr()));
    fault = 'clock';
    await waitUntil(() => /clock.*keeps trying/.test(second.stderr()));
    fault = null;
    await second.ready();
  },
);

it('fails its readiness probe while it is full, and passes it again afterwards', FOR_RELEASE, async () => {
  const preload = new URL('../support/local/small-memory.mjs', import.meta.url);
  const server = await startServer({ env: { NODE_OPTIONS: `--import=${preload}`, TEST_MEMORY_BYTES: '1' } });
  const port = Number(new URL((await server.ready()).url).port);
  const probe = async () =>
    (await callEdge({ host: '127.0.0.1', port, path: '/_roundel/ready', timeoutMs: 120_000 })).status;
  await waitUntil(async () => (await probe()) === 200);
  const crowd: Awaited<ReturnType<typeof openConnection>>[] = [];
  await waitUntil(async () => {
    for (let i = 0; i < 16; i++) crowd.push(await openConnection(port, 'GET /'));
    return (await probe()) === 503;
  });
  for (const { socket } of crowd) socket.destroy();
  await waitUntil(async () => (await probe()) === 200);
  await stopAtOnce(server);
});

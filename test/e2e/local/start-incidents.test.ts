// Real faults appear in the status, events, metrics and webhooks, and clear again. Concurrent, since each takes a quiet
// minute to clear.
// @module-tag slow
// @module-tag release

import { spawnSync } from 'node:child_process';
import { appendFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, type TestContext } from 'vitest';
import { repository } from '../../../local/support/repository.ts';
import { canSharePorts } from '../../../local/workerd/shared-port.ts';
import { startService } from '../../support/local/service.ts';
import { endAllStarts, type RunInput } from '../../support/local/start-command.ts';
import { startWebhookReceiver, type WebhookReceiver } from '../../support/origins/webhook-receiver.ts';
import { TEST_ENTRY } from '../../support/product/bundles.ts';
import { type IncidentReports, incidentReports } from '../../support/product/incident-reports.ts';
import { startProduct } from '../../support/product/product.ts';
import { onlyIf } from '../../support/runner/only-if.ts';
import { waitUntil } from '../../support/wait-until.ts';

const WITH_PROCESSES = onlyIf(await canSharePorts(), 'this system cannot share a port between processes');
const WITH_NAMESPACES = onlyIf(
  spawnSync('unshare', ['-Urm', 'mount', '-t', 'tmpfs', 'tmpfs', tmpdir()]).status === 0,
  'this system allows no user namespaces',
);
const SLOWLY = { pollMs: 500, timeoutMs: 240_000 };

afterAll(endAllStarts);

interface Observers {
  readonly reports: IncidentReports;
  readonly webhook: WebhookReceiver;
}

async function startObserved(test: TestContext, input: Partial<RunInput>) {
  const webhook = await startWebhookReceiver();
  test.onTestFinished(webhook.close);
  const service = await startService(test, input);
  const patch = {
    // The bypass is brief, so it is sent only where it is listed.
    alerts: [{ url: webhook.url }, { url: `${webhook.url}?listed`, events: ['cache-bypassed'] }],
    pools: { web: { health: { path: '/', intervalMs: 1_000 } } },
  };
  const { version } = await service.api.patchConfig(patch);
  const reports = incidentReports(service.api);
  // An edge cannot learn of the receiver once the Directory is down.
  await waitUntil(async () => (await reports.metric('config_version')) === version);
  return { ...service, webhook, reports };
}

async function appears({ reports, webhook }: Observers, type: string, subject: string, metric: string) {
  await waitUntil(() => reports.problem(subject), SLOWLY);
  await waitUntil(async () => (await reports.events(type)).length > 0, SLOWLY);
  await waitUntil(async () => (await reports.metric(metric)) > 0, SLOWLY);
  await waitUntil(() => webhook.statesOf(type).length > 0);
}

async function clears({ reports, webhook }: Observers, ...types: string[]) {
  for (const type of types) {
    await waitUntil(() => webhook.statesOf(type).includes('ended'), SLOWLY);
    expect([type, ...webhook.statesOf(type)]).toEqual([type, 'began', 'ended']);
  }
  await waitUntil(async () => (await reports.status()).summary === 'All is well', SLOWLY);
}

describe.concurrent('the operator learns of', () => {
  it('a hang of the objects, the bypass meanwhile, and a crash', WITH_PROCESSES, async (test) => {
    const service = await startObserved(test, { args: ['--processes', '3'] });
    process.kill(service.workerd(0), 'SIGSTOP');
    const responses = await Promise.all(['/a', '/b', '/c'].map((path) => service.call(path)));
    expect(responses.map(({ body }) => body)).toEqual(['origin', 'origin', 'origin']);
    // No request follows that could carry the counts.
    await waitUntil(() => service.webhook.statesOf('cache-bypassed').length > 0, SLOWLY);
    await appears(service, 'cache-bypassed', 'cache', 'cache_bypassed_total');
    await waitUntil(async () => (await service.reports.metric('cache_bypassed_total')) === 3, SLOWLY);
    await appears(service, 'process-hung', 'process-0', 'process_hangs_total');
    process.kill(service.workerd(2), 'SIGKILL');
    await appears(service, 'process-crashed', 'process-2', 'process_crashes_total');
    await clears(service, 'cache-bypassed', 'process-hung', 'process-crashed');
  });

  it('shed load', async ({ onTestFinished }) => {
    const webhook = await startWebhookReceiver();
    onTestFinished(webhook.close);
    const product = await startProduct({
      entry: TEST_ENTRY,
      mocks: 1,
      config: ([origin]) => ({
        alerts: [{ url: webhook.url, minSeverity: 'error' }],
        pools: { web: { backends: [{ id: 'a', url: origin?.url ?? '' }] } },
        routes: [{ id: 'all', pool: 'web', cache: { enabled: true } }],
      }),
    });
    onTestFinished(product.stop);
    const reports = incidentReports(product.api);
    const { shards } = (await (await product.admin('/v1/shards')).json()) as {
      shards: { members: { id: string }[] }[];
    };
    const overload = {
      binding: 'SHARD_REPLICA',
      fault: { type: 'overloaded' },
      methods: ['lookup', 'lookups'],
    };
    for (const { id: name } of shards.flatMap(({ members }) => members))
      await product.faults('POST', { ...overload, name });
    for (let i = 0; i < 5; i++) await waitUntil(async () => (await fetch(product.url)).status === 503);
    await appears({ reports, webhook }, 'load-shed', 'load', 'load_shed_total');
    await waitUntil(async () => (await reports.metric('load_shed_total')) === 5);
    expect(await reports.status()).toMatchObject({
      ok: false,
      summary: expect.stringMatching(
        /^5 requests got 503 from load shedding, because shard-\d was overloaded/,
      ),
    });
    expect((await reports.problem('traffic'))?.what).toMatch(/overloaded/);
    await product.faults('DELETE');
    // A URL that has never succeeded would stay in the status for five minutes.
    await waitUntil(async () => (await fetch(product.url)).ok);
    await clears({ reports, webhook }, 'load-shed');
  });

  it('a full disk while it is full, and everything resumes', WITH_NAMESPACES, async (test) => {
    const mount = 'mkdir disk && mount -t tmpfs -o size=32m tmpfs disk && exec "$@"';
    const service = await startObserved(test, {
      command: [
        'unshare',
        '-Urm',
        'sh',
        '-c',
        mount,
        'sh',
        process.execPath,
        join(repository, 'local/start.ts'),
      ],
      args: ['--state', 'disk/state'],
    });
    const { command, folder, admin, reports } = service;
    expect((await admin('kv/n/key', 'PUT', 'kept')).status).toBe(201);
    const filler = `/proc/${command.pid}/root${folder}/disk/filler`;
    const bytes = Buffer.alloc(32 << 20);
    // A database that closes frees some space.
    const filling = setInterval(() => expect(() => appendFileSync(filler, bytes)).toThrow('ENOSPC'), 100);
    try {
      await appears(service, 'disk-full', 'disk', 'disk_full');
      await waitUntil(async () => (await admin('kv/n/other', 'PUT', 'x')).status >= 500);
      expect([200, 503]).toContain((await admin('kv/n/key?consistency=any')).status);
      expect((await reports.status()).summary).toMatch(/^The disk that holds .*disk\/state is full/);
      expect((await service.call('/')).body).toBe('origin');
    } finally {
      clearInterval(filling);
    }
    rmSync(filler);
    const freedAt = Date.now();
    await waitUntil(
      async () => Number(/"lastProbeAt":(\d+)/.exec((await admin('health')).body)?.[1]) > freedAt,
      SLOWLY,
    );
    await waitUntil(async () => (await admin('kv/n/key')).body === 'kept');
    await waitUntil(async () => (await admin('purge', 'POST', '{"tags":["t"]}')).status === 200);
    await clears(service, 'disk-full');
    expect(await reports.metric('disk_full')).toBe(0);
  });
});

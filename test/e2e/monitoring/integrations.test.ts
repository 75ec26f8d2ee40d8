// The example dashboard and rules on real scrapes, and alerts at mocks of the chat and paging services.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { repository } from '../../../local/support/repository.ts';
import { roundelAt } from '../../support/local/roundel-command.ts';
import { SERVICES, startAlertServices } from '../../support/origins/alert-services.ts';
import { closedUrl } from '../../support/origins/closed-url.ts';
import { type Product, startProduct } from '../../support/product/product.ts';
import { needs } from '../../support/programs/program-path.ts';
import { ruleTestErrors, seriesBetween } from '../../support/programs/promtool.ts';
import { waitUntil } from '../../support/wait-until.ts';

const ROUTING_KEY = 'r'.repeat(32);
const LOUD_ROUTE = '<!channel> @everyone *x*';

let product: Product;
let services: Awaited<ReturnType<typeof startAlertServices>>;
let site: ConfigDocument;
/** Before the first request. */
let unused: string;

beforeAll(async () => {
  services = await startAlertServices();
  const dead = { id: 'dead', url: await closedUrl() };
  product = await startProduct({
    mocks: 1,
    edges: 2,
    env: { ROUNDEL_READ_TOKEN: 'read' },
    config([origin]) {
      const alive = { id: 'alive', url: origin?.url ?? '' };
      site = {
        pools: {
          web: { backends: [alive] },
          half: { backends: [dead, alive], strategy: { type: 'first-available' } },
          alone: { backends: [dead, { ...alive, state: 'disabled' }] },
          loud: { backends: [dead] },
        },
        routes: [
          ...['web', 'half', 'alone'].map((pool) => ({ id: pool, match: { paths: [`/${pool}`] }, pool })),
          { id: LOUD_ROUTE, pool: 'loud' },
        ],
      };
      return site;
    },
  });
  unused = await product.api.metrics();
});
afterAll(async () => {
  await product.stop();
  services.close();
});

async function get(path: string, times: number, edge = 0): Promise<void> {
  for (let i = 0; i < times; i++) await (await fetch(`${product.urls[edge]}${path}`)).text();
}

const check = (expr: string, samples: Record<string, number>) => ({
  expr,
  eval_time: '20m',
  exp_samples: Object.entries(samples).map(([labels, value]) => ({ labels, value })),
});
const errorsOf = (input: object[], checks: object[]) =>
  ruleTestErrors([{ interval: '1m', input_series: input, promql_expr_test: checks }]);
const FIRING = 'count by (alertname) (ALERTS{alertstate="firing"})';

describe('the Prometheus examples', needs('promtool'), () => {
  const { panels } = JSON.parse(
    readFileSync(join(repository, 'docs/examples/monitoring/grafana.json'), 'utf8'),
  ) as {
    panels: { title: string; targets: { expr: string }[] }[];
  };
  const queries = panels.flatMap(({ title, targets }) =>
    targets.map(({ expr }) => ({ title, expr: expr.replaceAll('$__rate_interval', '4m') })),
  );
  /** Every query has a number, which is above 0 in these panels only. NaN fails both comparisons. */
  const panelChecks = (aboveZero: readonly string[]) =>
    queries.map(({ title, expr }) =>
      check(`sum(${expr}) ${aboveZero.includes(title) ? '>' : '=='} bool 0`, { '{}': 1 }),
    );
  const WITH_TRAFFIC = [
    'Requests by status',
    'Requests by cache outcome',
    'Latency to response headers',
    'Backend latency, p99 (slowest 10)',
  ];

  it('show 0 and fire nothing on a new, a healthy and an idle site', async () => {
    await get('/web', 10);
    const used = await waitUntil(async () => {
      const scrape = await product.api.metrics();
      return /^roundel_backend_in_flight.* [^0]$/m.test(scrape) ? null : scrape;
    });
    const quiet = check(FIRING, {});
    expect(errorsOf(seriesBetween(unused, unused), [...panelChecks([]), quiet])).toBe('');
    expect(errorsOf(seriesBetween(unused, used), [...panelChecks(WITH_TRAFFIC), quiet])).toBe('');
    expect(errorsOf(seriesBetween(used, used), [...panelChecks([]), quiet])).toBe('');
  });

  it('show nothing, not 0, while scrapes fail', () => {
    const missing = check(FIRING, { '{alertname="RoundelNotMeasured"}': 1 });
    expect(errorsOf([], [...queries.map(({ expr }) => check(expr, {})), missing])).toBe('');
  });

  it('show dead backends without `health`, also if another isolate met them', async () => {
    const before = await product.api.metrics();
    await Promise.all([get('/half', 5, 1), get('/alone', 5, 1)]);
    const after = await waitUntil(async () => {
      await product.apiOf(1).metrics();
      const scrape = await product.api.metrics();
      return scrape.match(/^roundel_backend_up.* 0$/gm)?.length === 2 ? scrape : null;
    });
    const shown = queries
      .filter(({ title }) => /^(Error ratio|Backends down|Failed requests)/.test(title))
      .map(({ expr }) => check(`sum(${expr}) > bool 0`, { '{}': 1 }));
    expect([shown.length, errorsOf(seriesBetween(before, after), shown)]).toEqual([3, '']);
  });
});

it('status and health agree with the metrics on a dead backend without `health`', async () => {
  await get('/alone', 5, 1);
  await waitUntil(async () => {
    await product.apiOf(1).metrics();
    return (await product.api.metrics()).includes('roundel_backend_up{pool="alone",backend="dead"} 0');
  });
  const { pools } = await product.api.health();
  expect([pools.alone?.backends.dead?.state, pools.web?.backends.alive?.state]).toEqual([
    'unhealthy',
    'unknown',
  ]);
  expect(await product.api.status()).toMatchObject({
    ok: false,
    pools: { alone: { usable: 0 }, web: { usable: 1 } },
  });
});

describe('alert webhooks', () => {
  const configure = (events: string[], more: ConfigDocument['alerts'] = []) =>
    product.configure({
      ...site,
      alerts: [
        ...SERVICES.map((format) => ({
          url: `${services.url}/${format}`,
          format,
          events,
          ...(format === 'pagerduty' && { routingKey: ROUTING_KEY }),
        })),
        ...more,
      ],
    });

  it('can be tested, and each response is reported', async () => {
    await expect(product.api.testAlerts()).rejects.toThrow('the configuration has no `alerts`');
    await configure(
      ['disk-full'],
      [
        { url: `${services.url}/secret-path`, events: ['disk-full'] },
        { url: await closedUrl(), events: ['disk-full'] },
      ],
    );
    const { ok, receivers } = await product.api.testAlerts();
    expect([
      ok,
      ...receivers.map((one) => `${one.format} ${one.isDelivered} ${one.status} ${one.response}`),
    ]).toEqual([
      false,
      'slack true 200 ok',
      'discord true 200 {}',
      'teams true 202 ',
      'pagerduty true 202 {}',
      'json false 404 no_service',
      'json false null connection failed',
    ]);
    const message = expect.stringMatching(/his is a test alert/);
    expect(services.shown).toEqual({
      slack: [message],
      discord: [message],
      teams: [message],
      pagerduty: [message, 'resolved'],
    });

    const roundel = roundelAt(product);
    const [failed, one] = await Promise.all([
      roundel('alerts', 'test', '4'),
      roundel('alerts', 'test', '0', '--json'),
    ]);
    expect([failed.status, failed.stdout]).toEqual([
      1,
      expect.stringMatching(/\n4 +127\S+ +json +FAILED +404 +no_service\n$/),
    ]);
    expect([one.status, JSON.parse(one.stdout)]).toEqual([0, { ok: true, receivers: [receivers[0]] }]);
  });

  it('are not tested by the read token, which does not see the routing key either', async () => {
    await configure(['disk-full']);
    const headers = { authorization: 'Bearer read' };
    expect((await product.admin('/v1/alerts/test', { method: 'POST', headers })).status).toBe(403);
    expect(await product.api.text('/v1/config')).toContain(ROUTING_KEY);
    expect(await product.api.text('/v1/config', { headers })).toContain(
      '"routingKey":"[redacted-by-roundel]"',
    );
  });

  it('get a real problem as plain text, after waiting for Retry-After', async () => {
    for (const service of SERVICES) services.throttle.set(service, 2);
    await configure(['request-failed']);
    await get('/loud', 1);
    const has = (shown: string[]) => shown.some((text) => text.includes(`route ${LOUD_ROUTE}`));
    await waitUntil(() => Object.values(services.shown).every(has), {
      what: 'every service shows the alert',
    });
    expect([services.violations, services.throttle.size]).toEqual([[], 0]);
  });

  it('have nothing that the example rules of Prometheus miss', needs('promtool'), async () => {
    await configure(['request-failed']);
    await get('/alone', 1);
    const scrape = await waitUntil(async () => {
      const text = await product.api.metrics();
      return text.includes('roundel_problem{type="request-failed",subject="alone"') ? text : null;
    });
    const firing = 'count by (alertname) (ALERTS{alertstate="firing",type="request-failed",subject="alone"})';
    expect(
      errorsOf(seriesBetween(scrape, scrape), [check(firing, { '{alertname="RoundelProblem"}': 1 })]),
    ).toBe('');
  });
});

// Each ejection rule has an incident in which it ejects a backend, and the event and the status name that rule.
// @module-tag slow
import { afterAll, expect, it } from 'vitest';
import type { Status } from '../../../core/control-plane/api/status.ts';
import { CAUSE_OF_RULE, type EjectionRule } from '../../../core/load-balancing/backend/ejection-rules.ts';
import type { OutlierParameters } from '../../../core/load-balancing/health/evidence.ts';
import type { Site } from '../harm/model/site.ts';
import { Build } from './build.ts';
import { type Cell, siteOf } from './cells.ts';

const build = new Build();
afterAll(() => build.close());

const cell = (incident: Cell['incident'], option: string, layout: Cell['layout'] = 'one'): Site =>
  siteOf({ name: '', incident, options: [option], layout });

function withOutlier(site: Site, outlier: Partial<OutlierParameters>): Site {
  return { ...site, config: { ...site.config, pools: { web: { ...site.config.pools?.web, outlier } } } };
}

const INCIDENTS: Readonly<Record<EjectionRule, Site>> = {
  'consecutive-local-errors': cell('kill', 'plain', 'many'),
  'consecutive-gateway-errors': cell('all-503', 'plain'),
  'failure-ratio': withOutlier(cell('pages-500', 'plain'), {
    minRequests: 10,
    intervalMs: 4_000,
    failureRatio: 0.4,
    deviation: 0,
  }),
  'worse-than-peers': cell('half-500', 'plain'),
  'consecutive-errors': cell('last-500', 'standby'),
  'consecutive-errors-no-peer': cell('last-500', 'fallback'),
  unreachable: cell('kill', 'plain'),
  unresponsive: cell('long-freeze', 'timeout-30s', 'brief'),
};

it.each(Object.keys(INCIDENTS) as EjectionRule[])('names the rule %s', async (rule) => {
  const site = INCIDENTS[rule];
  const ejections = (await build.play(site)).events
    .filter(({ type }) => type === 'backend-ejected')
    .sort((a, b) => a.atMs - b.atMs);
  // Only a backend that has been ejected before can be unresponsive.
  const ejection = ejections[rule === 'unresponsive' ? 1 : 0];
  const named = { rule, cause: CAUSE_OF_RULE[rule] };
  expect(ejection).toMatchObject({ subject: 'web/a.test', detail: named });

  const { owner } = await build.play({
    ...site,
    calls: [{ atMs: (ejection?.atMs ?? 0) + 2_000, path: 'status' }],
  });
  const [status] = (owner?.replies ?? []) as Status[];
  expect(status?.problems.find(({ subject }) => subject === 'web/a.test')).toMatchObject({
    what: expect.stringContaining(`rule ${rule})`),
    availability: { state: 'ejected', ...named },
  });
});

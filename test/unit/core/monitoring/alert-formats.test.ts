// Alerts as Slack, Discord, Teams and PagerDuty read them. Nothing here sends a request.
import { describe, expect, it } from 'vitest';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';
import { warningsAbout } from '../../../../core/config/warnings/warnings.ts';
import type { Alert } from '../../../../core/monitoring/alerts/alert.ts';
import { alertBody } from '../../../../core/monitoring/alerts/alert-body.ts';
import type { ResolvedReceiver } from '../../../../core/monitoring/alerts/receiver.ts';
import { evaluateResponse, webhookOf } from '../../../../core/monitoring/alerts/webhook.ts';
import { formatOf } from '../../../../core/support/formats/alert-formats.ts';
import { SERVICES, shownBy } from '../../../support/origins/alert-services.ts';

const receiver = (change: Partial<ResolvedReceiver>): ResolvedReceiver => ({
  url: 'https://hooks.example/',
  events: [],
  minSeverity: 'warning',
  headers: {},
  routingKey: 'k'.repeat(32),
  ...change,
});
const alert = (change: Partial<Alert> = {}): Alert => ({
  id: '1',
  state: 'began',
  severity: 'error',
  type: 'backend-unhealthy',
  subject: 'web/a',
  what: 'backend web/a is unhealthy',
  since: 0,
  endedAt: null,
  times: 1,
  ...change,
});
const ENDED = { state: 'ended', endedAt: 180_000 } as const;

it.each([
  ['https://hooks.slack.com/services/T/B/X', 'slack'],
  ['https://HOOKS.slack.com.:443/services/T/B/X', 'slack'],
  ['https://hooks.slack.com/triggers/T/1/X', 'json'],
  ['https://discord.com/api/webhooks/1/X?thread_id=2', 'discord'],
  ['https://ptb.discordapp.com/api/v10/webhooks/1/X', 'discord'],
  ['https://discord.com/api/webhooks/1/X/slack', 'slack'],
  ['https://a.b.environment.api.powerplatform.com:443/powerautomate/automations/direct/workflows/1', 'teams'],
  ['https://tenant.webhook.office.com/webhookb2/X', 'teams'],
  ['https://events.pagerduty.com/v2/enqueue', 'pagerduty'],
  ['https://events.eu.pagerduty.com/v2/enqueue', 'pagerduty'],
  ['https://events.pagerduty.com/integration/X/enqueue', 'json'],
  ['https://hooks.slack.com.example/services/X', 'json'],
  ['https://hooks.slack.com@hooks.example/services/X', 'json'],
  ['https://hooks.example/a.webhook.office.com/', 'json'],
])('%s gets %s, unless the format is given', (url, format) => {
  expect([formatOf({ url }), formatOf({ url, format: 'teams' })]).toEqual([format, 'teams']);
});

describe.each(SERVICES)('%s', (format) => {
  const shown = (change: Partial<Alert>) => shownBy(format, alertBody(alert(change), receiver({ format })));

  it('shows quoted text as it is, and mentions nobody', () => {
    const what =
      'X <!channel> <@123> @everyone <at>A</at> *b* _i_ ~s~ `c` ||h|| [a](http://b.test) :x: &amp; \\*';
    expect(shown({ what }).slice(-what.length)).toBe(what);
    expect(shown({ what: 'X\n# heading' })).toMatch(/X\\u\{a\}# heading$/);
  });

  it.each(['&', '*', '😀', '\ud800', '€'])('accepts a message of 10,000 %j', (character) => {
    const long = character.repeat(10_000);
    const text = shown({ what: long, subject: long });
    expect([text.at(-1), text.includes('«')]).toEqual(['…', false]);
  });

  it('would not accept the `json` body as it is', () => {
    const body = alertBody(alert({ what: '<!channel>' }), receiver({}));
    if (format === 'slack') expect(shownBy(format, body)).toContain('«mention»');
    else expect(() => shownBy(format, body)).toThrow();
  });
});

it('chats show the severity, and how long a problem lasted', () => {
  const shown = (change = {}) => shownBy('slack', alertBody(alert(change), receiver({ format: 'slack' })));
  expect([shown(), shown({ ...ENDED, times: 2 })]).toEqual([
    'Roundel error: backend web/a is unhealthy',
    'Roundel resolved after 3 min (2 times): backend web/a is unhealthy',
  ]);
});

it('PagerDuty resolves the incident of the same deployment, type and subject only', () => {
  const incidents = new Set<string>();
  const send = (change: Partial<Alert>, deployment = 'one') =>
    shownBy('pagerduty', alertBody(alert(change), receiver({ format: 'pagerduty', deployment })), incidents);
  const [a, b] = [`${'x'.repeat(300)}a`, `${'x'.repeat(300)}b`];
  send({ subject: a });
  expect([
    send({ ...ENDED, subject: b }),
    send({ ...ENDED, subject: a, type: 'panic' }),
    send({ ...ENDED, subject: a }, 'two'),
    send({ ...ENDED, subject: a, id: '2', what: 'other words' }),
  ]).toEqual(['no such incident', 'no such incident', 'no such incident', 'resolved']);
});

it('the `json` body is the released one, and a Power Automate flow still finds its fields', () => {
  const released = {
    text: 'Roundel: backend web/a is unhealthy',
    id: '1',
    state: 'began',
    severity: 'error',
    type: 'backend-unhealthy',
    subject: 'web/a',
    what: 'Backend web/a is unhealthy',
    since: '1970-01-01T00:00:00.000Z',
    endedAt: null,
    times: 1,
  };
  expect(alertBody(alert(), receiver({}))).toBe(JSON.stringify(released));
  const ofFlow = alertBody(alert(), receiver({ url: 'https://a.environment.api.powerplatform.com/flow' }));
  expect(JSON.parse(ofFlow)).toMatchObject({ ...released, type: 'message' });
  expect(shownBy('teams', ofFlow)).toBe('Roundel error: Backend web/a is unhealthy');
});

it.each([
  ['/1', '/1?wait=true'],
  ['/1?thread_id=2#x', '/1?thread_id=2&wait=true'],
  ['/1?wait=false', '/1?wait=false'],
])('requests a confirmation from Discord for a message to %s', (path, sent) => {
  const { url } = webhookOf(receiver({ url: `https://a.test${path}`, format: 'discord' }), alert(), 0);
  expect(url).toBe(`https://a.test${sent}`);
});

it.each([
  ['https://discord.com/api/webhooks/1/t', 'https://discord.com/api/v10/webhooks/1/t?wait=true'],
  ['https://discordapp.com/api/v6/webhooks/1/t', 'https://discordapp.com/api/v10/webhooks/1/t?wait=true'],
  ['https://discord.com/api/v9/webhooks/1/t', 'https://discord.com/api/v9/webhooks/1/t?wait=true'],
  ['https://discord.com/api/webhooks/1/t/slack', 'https://discord.com/api/v10/webhooks/1/t/slack'],
  ['https://own.test/api/webhooks/1/t', 'https://own.test/api/webhooks/1/t'],
])("uses a version of Discord's API whose Retry-After is in seconds: %s", (url, sent) => {
  expect(webhookOf(receiver({ url }), alert(), 0).url).toBe(sent);
});

it.each([
  ['me:p%40ss+@', `Basic ${btoa('me:p@ss+')}`],
  ['token@', `Basic ${btoa('token:')}`],
  ['', undefined],
])('sends the credentials "%s" of a URL in a header', (userinfo, authorization) => {
  const { url, init } = webhookOf(receiver({ url: `https://${userinfo}a.test/hook?to=a@b` }), alert(), 0);
  expect([url, init(null).headers.authorization]).toEqual(['https://a.test/hook?to=a@b', authorization]);
});

it.each([
  ['pagerduty', 202, '', { isDelivered: true }],
  ['pagerduty', 400, '', { isDelivered: false, isPermanent: true }],
  ['pagerduty', 500, '', { isDelivered: false, isPermanent: false }],
  ['discord', 404, '', { isDelivered: false, isPermanent: true }],
  ['json', 404, '', { isDelivered: false, isPermanent: false }],
  ['slack', 429, '', { isDelivered: false, retryAfterMs: 30_000 }],
  ['teams', 200, 'Microsoft Teams endpoint returned HTTP error 429', { isDelivered: false }],
] as const)('%s with status %i %s', (format, status, body, outcome) => {
  expect(evaluateResponse(receiver({ format }), { status, retryAfter: '30', body }, 0)).toEqual(outcome);
});

it.each([
  ['https://tenant.webhook.office.com/webhookb2/X', true],
  ['https://TENANT.Webhook.Office.com:443/webhookb2/X', true],
  ['https://a.environment.api.powerplatform.com/flow', false],
  ['https://hooks.example/a.webhook.office.com/', false],
])('the configuration accepts %s, and warns that it is retired: %s', (url, isRetired) => {
  const parsed = parseConfig({ alerts: [{ url }] });
  expect(parsed.ok && warningsAbout(parsed).some(({ path }) => path === 'alerts[0].url')).toBe(isRetired);
  expect(parsed.ok).toBe(true);
});

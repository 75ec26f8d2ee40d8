// Alerts: subscribed receivers get one when an incident begins and one when it ends, however often it flaps in between.
import { describe, expect, it } from 'vitest';
import { alertBody } from '../../../core/alerts/alert-body.ts';
import { AlertBook, newAlertState } from '../../../core/alerts/alert-book.ts';
import type { ResolvedReceiver } from '../../../core/alerts/receiver.ts';
import { isStillDown } from '../../../core/alerts/still-down.ts';
import { parseConfig } from '../../../core/config/validate/parse-config.ts';
import type { StoredEvent } from '../../../core/events/event.ts';

const receiver = (change: Partial<ResolvedReceiver> = {}): ResolvedReceiver => ({
  url: 'https://chat.example/hook',
  events: [],
  minSeverity: 'warning',
  headers: {},
  ...change,
});
const event = (type: string, at: number, change: Partial<StoredEvent> = {}): StoredEvent => ({
  id: 0,
  at,
  type,
  subject: 'web/a',
  detail: { reason: 'refused' },
  ...change,
});

/** What the receivers get, as "state type times". */
function deliver(book: AlertBook, nowMs: number): string[] {
  book.pass(nowMs);
  const delivered: string[] = [];
  for (let due = book.due(nowMs); due.length > 0; due = book.due(nowMs)) {
    for (const { receiver: to, alert } of due) {
      delivered.push(`${alert.state} ${alert.type} ${alert.times}`);
      book.sent(to, alert);
    }
  }
  return delivered;
}

function bookWith(...receivers: ResolvedReceiver[]): AlertBook {
  const book = new AlertBook(newAlertState());
  book.know(receivers);
  return book;
}

describe('an alert', () => {
  it('is sent once when an incident begins and once when it ends, even if it flaps', () => {
    const book = bookWith(receiver());
    for (let i = 0; i < 10; i++) {
      book.take(event('backend-unhealthy', i * 20_000));
      book.take(event('backend-healthy', i * 20_000 + 10_000));
      expect(deliver(book, i * 20_000 + 10_000)).toEqual(i === 0 ? ['began backend-unhealthy 1'] : []);
    }
    expect(book.wakeAt(190_000)).toBe(250_000);
    expect(deliver(book, 250_000)).toEqual(['ended backend-unhealthy 10']);
    expect([deliver(book, 900_000), book.wakeAt(900_000)]).toEqual([[], null]);
  });

  it('of what events only repeat is over a minute after the last', () => {
    const book = bookWith(receiver());
    for (let second = 0; second < 100; second++) book.take(event('request-failed', second * 1_000));
    expect(deliver(book, 100_000)).toEqual(['began request-failed 1']);
    expect(deliver(book, 144_000)).toEqual([]);
    expect(deliver(book, 160_000)).toEqual(['ended request-failed 100']);
  });

  it('ends with its last event, however soon that followed the first', () => {
    const book = bookWith(receiver());
    for (const at of [1_000, 3_000, 2_000]) book.take(event('request-failed', at));
    deliver(book, 3_000);
    book.pass(70_000);
    expect(book.due(70_000).map(({ alert }) => [alert.since, alert.endedAt])).toEqual([[1_000, 3_000]]);
  });

  it.each([
    ['request-failed', 'web', ['web/a', 'web/b'], true],
    ['request-failed', 'web', ['web/a'], false],
    ['request-failed', 'probed', ['probed/a', 'probed/b'], false],
    ['request-failed', 'removed', ['web/a', 'web/b'], false],
    ['origin-timeout', 'web/a', ['web/a'], true],
    ['origin-timeout', 'web/a', ['web/b'], false],
    ['origin-timeout', 'web/off', ['web/off'], false],
  ])('of %s for %s, while %j are down, stays open: %s', (type, subject, down, staysOpen) => {
    const url = 'http://10.0.0.1';
    const backends = [
      { id: 'a', url },
      { id: 'b', url },
      { id: 'off', url, state: 'disabled' },
    ];
    const parsed = parseConfig({
      pools: { web: { backends }, probed: { backends, health: { path: '/' } } },
      routes: ['web', 'probed'].map((pool) => ({ id: pool, match: { paths: [`/${pool}`] }, pool })),
    });
    if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
    const book = bookWith(receiver({ events: [type] }));
    book.take(event(type, 0, { subject }));
    expect(deliver(book, 0)).toEqual([`began ${type} 1`]);
    book.pass(60_000, (problem) => isStillDown(problem, parsed.config, new Set(down)));
    const ended = [`ended ${type} 1`];
    expect([deliver(book, 60_000), deliver(book, 120_000)]).toEqual(staysOpen ? [[], ended] : [ended, []]);
  });

  it('knows a shard by its number, whatever its events call it', () => {
    const book = bookWith(receiver());
    const detail = { shard: 1, member: 2 };
    book.take(event('member-lost', 0, { subject: 'shard-1-2', detail }));
    book.take(event('member-readmitted', 5_000, { subject: 'g7', detail }));
    expect(deliver(book, 70_000)).toEqual(['began member-lost 1', 'ended member-lost 1']);
  });

  it('goes to the receivers that subscribe to its type and severity', () => {
    const severe = receiver({ url: 'https://pager.example', minSeverity: 'error' });
    const single = receiver({ url: 'https://log.example', events: ['circuit-opened'] });
    const book = bookWith(severe, single);
    book.take(event('member-lost', 0, { detail: { shard: 1, member: 0 } }));
    book.take(event('circuit-opened', 0, { detail: { until: 5_000 } }));
    book.take(event('majority-lost', 0, { detail: { shard: 1 } }));
    expect(book.due(0).map(({ receiver: to, alert }) => [to.url, alert.type])).toEqual([
      ['https://pager.example', 'majority-lost'],
      ['https://log.example', 'circuit-opened'],
    ]);
  });

  it('is retried for an hour, and its first and last failures are reported', () => {
    const book = bookWith(receiver());
    book.take(event('backend-unhealthy', 0));
    const outcomes: string[] = [];
    let nowMs = 0;
    for (let tries = 0; tries < 100; tries++) {
      const [due] = book.due(nowMs);
      if (due === undefined) break;
      outcomes.push(book.failed(due.receiver, due.alert, nowMs));
      nowMs = book.wakeAt(nowMs) ?? nowMs;
    }
    expect([outcomes[0], outcomes.at(-1)]).toEqual(['first', 'given-up']);
    expect(outcomes.length).toBeLessThan(20);
    expect(nowMs).toBeGreaterThanOrEqual(3_600_000);
  });

  it('reaches each PagerDuty service, though they have the same URL', () => {
    const book = bookWith(receiver({ routingKey: 'one' }), receiver({ routingKey: 'two' }));
    book.take(event('backend-unhealthy', 0));
    const [first] = book.due(0);
    if (first) book.sent(first.receiver, first.alert);
    expect(book.due(0).map(({ receiver: to }) => to.routingKey)).toEqual(['two']);
  });

  it('waits for Retry-After, and a second between chat messages', () => {
    const chat = receiver({ format: 'slack' });
    const book = bookWith(chat);
    for (const subject of ['web/a', 'web/b']) book.take(event('backend-unhealthy', 0, { subject }));
    const alert = book.due(0)[0]?.alert ?? expect.unreachable();
    expect(book.failed(chat, alert, 0, { retryAfterMs: 65_000 })).toBe('again');
    expect([book.due(64_999), book.wakeAt(0)]).toEqual([[], 65_000]);
    book.sent(chat, alert, 65_000);
    expect([book.due(65_999).length, book.due(66_000)[0]?.alert.subject]).toEqual([0, 'web/b']);
  });

  it('is counted when it is dropped, and does not hold up the next', () => {
    const book = bookWith(receiver());
    for (let i = 0; i < 203; i++) book.take(event('backend-unhealthy', 0, { subject: `web/${i}` }));
    expect(book.state.dropped).toBe(3);
    const alert = book.due(0)[0]?.alert ?? expect.unreachable();
    expect(book.failed(receiver(), alert, 0, { isPermanent: true })).toBe('given-up');
    expect([book.state.dropped, deliver(book, 0).length]).toEqual([4, 199]);
  });

  it('ends when its backend is removed, or loses its health check', () => {
    const book = bookWith(receiver());
    for (const subject of ['web/a', 'web/removed', 'unchecked/a', 'removed/a'])
      book.take(event('backend-unhealthy', 0, { subject }));
    deliver(book, 0);
    const backends = [{ id: 'a', url: 'http://a.test' }];
    const parsed = parseConfig({
      pools: { web: { backends, health: { path: '/' } }, unchecked: { backends } },
    });
    book.endRemoved(parsed.ok ? parsed.config.pools : expect.unreachable(), 1_000);
    expect(deliver(book, 61_000)).toEqual(new Array(3).fill('ended backend-unhealthy 1'));
    expect(book.state.open.map(({ subject }) => subject)).toEqual(['web/a']);
  });

  it('costs nothing where nobody gets any, and reaches who is named later', () => {
    const book = bookWith();
    expect(book.take(event('backend-unhealthy', 0))).toBe(false);
    expect(book.wakeAt(0)).toBeNull();
    expect(book.take(event('config-changed', 1_000))).toBe(true);
    book.take(event('backend-unhealthy', 2_000));
    book.know([receiver()]);
    expect(deliver(book, 3_000)).toEqual(['began backend-unhealthy 1']);
    book.take(event('config-changed', 4_000));
    book.know([receiver()]);
    expect(deliver(book, 5_000)).toEqual([]);
  });

  it('says in one sentence what happened, and how it ended', () => {
    const alert = { id: '1', severity: 'error', type: 't', subject: 's', since: 0, times: 3 } as const;
    const what = 'backend web/a is unhealthy\u001b[2J';
    const began = JSON.parse(alertBody({ ...alert, state: 'began', what, endedAt: null }, receiver()));
    expect(began.text).toBe('Roundel: backend web/a is unhealthy\\u{1b}[2J');
    const ended = JSON.parse(alertBody({ ...alert, state: 'ended', what, endedAt: 180_000 }, receiver()));
    expect(ended.text).toMatch(/^Roundel: over after 3 min \(3 times\): backend/);
  });
});

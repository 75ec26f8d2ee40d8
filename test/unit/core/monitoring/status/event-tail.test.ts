// The events that the terminal prints: each once, as a sentence, and none that operators do not need.
import { describe, expect, it } from 'vitest';
import type { StoredEvent } from '../../../../../core/events/event.ts';
import { EventTail } from '../../../../../core/monitoring/status/event-tail.ts';
import { EventPrinter } from '../../../../../local/start/output/event-printer.ts';
import type { Control } from '../../../../../local/workerd/call-edge.ts';

const AT = new Date(2026, 4, 1, 1, 53, 7).getTime();
const event = (id: number, type: string, subject: string, detail = {}, at = AT): StoredEvent => ({
  id,
  at,
  type,
  subject,
  detail,
});
const down = (id: number, subject = 'demo/b', at = AT) =>
  event(id, 'backend-unhealthy', subject, { reason: 'connection refused' }, at);
const fails = (id: number, at = AT, subject = 'demo/b') =>
  event(id, 'origin-unreachable', subject, { detail: `${subject}: connection refused` }, at);

describe('the event tail', () => {
  const watching = (...known: StoredEvent[]) => {
    const tail = new EventTail();
    expect(tail.read(known)).toEqual([]);
    return (...page: StoredEvent[]) => tail.read(page).map(({ text }) => text);
  };

  it('has the events since the last poll, oldest first', () => {
    const read = watching(down(1));
    expect(read(down(1))).toEqual([]);
    const up = event(4, 'backend-healthy', 'demo/b', { before: 'unhealthy', reason: '2 probes succeeded' });
    expect(read(up, down(3), down(2, 'demo/a'), down(1))).toEqual([
      'backend demo/a is unhealthy: connection refused',
      'backend demo/b is unhealthy: connection refused',
      'backend demo/b is healthy again: 2 probes succeeded',
    ]);
    expect(read(up)).toEqual([]);
  });

  it('begins with the first event of a new state', () => {
    expect(watching()(down(1))).toHaveLength(1);
  });

  it('leaves out expected events, those that only programs need, and types of a later version', () => {
    const read = watching();
    expect(
      read(
        event(1, 'backend-healthy', 'demo/a', { before: 'unknown' }),
        event(2, 'purged', 'p'),
        event(3, 'circuit-half-open', 'demo/a'),
        event(4, 'toString', 'x'),
      ),
    ).toEqual([]);
  });

  it('reports an ongoing condition once, and again when it comes back', () => {
    const read = watching();
    expect(read(fails(1), fails(2, AT + 1_000))).toEqual([
      'a request to backend demo/b failed: connection refused',
    ]);
    expect(read(fails(3, AT + 50_000))).toEqual([]);
    expect(read(fails(4, AT + 100_000), fails(5, AT + 100_000, 'demo/c'))).toHaveLength(1);
    expect(read(fails(6, AT + 160_000))).toHaveLength(1);
  });

  it('does not report the consequences of a backend that is down', () => {
    const read = watching();
    const ejected = event(3, 'backend-ejected', 'demo/b', { cause: 'unreachable' });
    expect(read(down(1), fails(2), ejected)).toEqual(['backend demo/b is unhealthy: connection refused']);
  });

  it('counts events that are too many for a terminal, and those that the page left out', () => {
    const read = watching(down(1));
    const page = Array.from({ length: 50 }, (_, i) => down(101 + i, `demo/${i}`));
    const shown = read(...page);
    expect(shown).toHaveLength(21);
    expect(shown.at(-1)).toBe('129 more events at the same time: see GET events');
  });
});

describe('the terminal', () => {
  const printer = (responses: Record<string, unknown>) => {
    const lines: string[] = [];
    const control: Control = async (path) => {
      const response = responses[path.replace(/\?.*/, '')];
      if (response === undefined) throw new Error('no response');
      return { status: 200, body: JSON.stringify(response) };
    };
    return { lines, printer: new EventPrinter({ control, log: (line) => lines.push(line), hint: 'ask' }) };
  };

  it('shows a line for each event with its time, and a hint for help once', async () => {
    const responses = { '/v1/events': { events: [] as StoredEvent[] } };
    const { lines, printer: one } = printer(responses);
    await one.poll();
    responses['/v1/events'].events = [
      event(1, 'config-changed', 'v3', { version: 3, by: 'admin' }),
      down(2),
      down(3, 'a'),
    ];
    await one.poll();
    expect(lines).toEqual([
      '01:53:07 configuration 3 is active, applied by admin',
      '01:53:07 backend demo/b is unhealthy: connection refused',
      'ask',
      '01:53:07 backend a is unhealthy: connection refused',
    ]);
  });

  it('reads back once, for events that were never printed', async () => {
    const problems = [
      { what: 'Backend demo/a is unhealthy', event: 5 },
      { what: 'Backend demo/b is unhealthy', event: 6 },
      { what: 'Shard 1 rejects writes', event: null },
    ];
    const { lines, printer: one } = printer({
      '/v1/events': { events: [down(5)] },
      '/v1/status': { problems },
    });
    await one.poll();
    await one.printOpenProblems(AT);
    expect(lines).toEqual(['01:53:07 backend demo/a is unhealthy', 'ask', '01:53:07 shard 1 rejects writes']);
  });

  it('prints the remedy for a proxy that was noticed during the start', async () => {
    const problem = { what: 'It is ignored', todo: 'List it', event: null };
    const problems = ['local-proxy-unlisted', 'pool-down'].map((kind) => ({ ...problem, kind }));
    const { lines, printer: one } = printer({ '/v1/status': { problems } });
    await one.printOpenProblems(AT);
    expect(lines.filter((line) => line !== 'ask')).toEqual([
      '01:53:07 it is ignored. List it',
      '01:53:07 it is ignored',
    ]);
  });

  it('gets no control characters, whoever chose them', async () => {
    const responses = { '/v1/events': { events: [] as StoredEvent[] }, '/v1/status': {} };
    const { lines, printer: one } = printer(responses);
    await one.poll();
    const evil = '\u001b]0;x\u0007\r\n\u202e\u009b2J';
    const types = [
      'backend-unhealthy',
      'request-failed',
      'invalidation-not-confirmed',
      'purge-given-up',
      'panic',
    ];
    responses['/v1/events'].events = types.map((type, i) =>
      event(i + 1, type, evil, { reason: evil, detail: evil, by: evil }),
    );
    responses['/v1/status'] = { problems: [{ what: evil, event: null }] };
    await one.poll();
    await one.printOpenProblems(AT);
    expect(lines).toHaveLength(types.length + 2);
    for (const line of lines) expect(line).not.toMatch(/[\p{Cc}\p{Cf}]/u);
  });

  it('waits quietly while the edge does not respond', async () => {
    const { lines, printer: one } = printer({});
    await one.poll();
    await one.printOpenProblems(AT);
    expect(lines).toEqual([]);
  });
});

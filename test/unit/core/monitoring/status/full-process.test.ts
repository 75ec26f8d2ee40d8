// What the status says about a process that is full, or has crashed.
import { expect, it } from 'vitest';
import { checkHost, checkOverload } from '../../../../../core/monitoring/status/check-incidents.ts';
import { fiveMinutesOf } from '../../../../../core/monitoring/status/check-traffic.ts';
import type { Commands } from '../../../../../core/monitoring/status/commands.ts';
import { NO_INCIDENTS, withEvent } from '../../../../../core/monitoring/status/incidents.ts';
import type { StatsSeen, StatusInputs } from '../../../../../core/monitoring/status/status-inputs.ts';

function problemsOf(type: string, ...events: [subject: string, detail: Record<string, unknown>][]) {
  const { recent } = events.reduce(
    (sum, [subject, detail], at) => withEvent(sum, { id: 1, at, type, subject, detail }, at),
    NO_INCIDENTS,
  );
  const inputs = { incidents: recent } as StatusInputs;
  return [...checkHost(inputs), ...checkOverload(inputs, {} as Commands)];
}

it.each([
  ['process-crashed', { reason: 'accept(): Too many open files (os error 24)' }, /accept/, /LimitNOFILE/],
  ['process-crashed', { reason: 'signal SIGKILL' }, /SIGKILL/, /memory/],
  ['process-overloaded', { kind: 'descriptors' }, /file descriptors/, /slow backend.*LimitNOFILE/],
  ['process-overloaded', { kind: 'memory' }, /no memory/, /slow backend.*more memory/],
  ['process-overloaded', { kind: 'backlog' }, /faster than/, /CPU time.*proxy/],
  ['process-overloaded', { lagMs: 70 }, /70 ms/, /CPU time.*proxy/],
])('%s with %j has the advice for its cause', (type, detail, what, todo) => {
  expect(problemsOf(type, ['process-0', detail])).toMatchObject([
    { what: expect.stringMatching(what), todo: expect.stringMatching(todo) },
  ]);
});

it('adds up the refusals of all processes', () => {
  const counts = [1, 0, 2, 1].map((n): [string, { count: number }] => [`process-${n}`, { count: 10 }]);
  expect(problemsOf('connections-refused', ...counts)).toMatchObject([
    {
      severity: 'error',
      subject: 'connections',
      what: expect.stringMatching(/^40 requests got 503.*process-0, process-1 and process-2 were full/),
    },
  ]);
});

it('counts refused visitors as failed, as far as they are within the five minutes', () => {
  const second = { second: 999, requests: 100, statuses: { 200: 100 }, cache: {}, pools: {} };
  const stats = { seconds: [second], durations: { all: {} } } as unknown as StatsSeen;
  const ratioWith = (type: string, since: number, count: number) => {
    const incidents = [{ event: { type, at: 1_000_000 }, since, count }];
    return fiveMinutesOf(stats, { nowMs: 1_000_000, incidents } as unknown as StatusInputs).errorRatio;
  };
  expect(ratioWith('connections-refused', 990_000, 300)).toBe(0.75);
  expect(ratioWith('connections-refused', 400_000, 200)).toBe(0.5);
  expect(ratioWith('process-overloaded', 990_000, 300)).toBe(0);
});

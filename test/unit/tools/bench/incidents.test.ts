// The logic of the incidents lab: its visitors, how it counts and judges, and the order in which it plays.
import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { AppServer } from '../../../../tools/bench/incidents/app-server.ts';
import { FAST_PROBES, guideConfig } from '../../../../tools/bench/incidents/contenders.ts';
import { INCIDENTS } from '../../../../tools/bench/incidents/incidents.ts';
import { incidentsTable } from '../../../../tools/bench/incidents/incidents-table.ts';
import { incidentNumbers, isWorse } from '../../../../tools/bench/incidents/judge.ts';
import type { Column, Run } from '../../../../tools/bench/incidents/play.ts';
import { playAll, runIncidents } from '../../../../tools/bench/incidents/run-incidents.ts';
import { totalsOf } from '../../../../tools/bench/incidents/totals.ts';
import { type Outcome, visitsOf } from '../../../../tools/bench/incidents/visitors.ts';
import { describeEnvironment } from '../../../../tools/bench/report/environment.ts';

/** One request every 100 ms, which takes 20 ms. Its id is its position. */
const outcomesOf = (...all: Partial<Outcome>[]): Outcome[] =>
  all.map((one, i) => ({
    id: `${i}`,
    visitor: 'ann',
    method: 'GET',
    sentAt: i * 100,
    endedAt: i * 100 + 20,
    ...one,
  }));
const column = (side: Column['side'], figures: Partial<Column> = {}): Column => ({
  name: side,
  side,
  ...totalsOf({ outcomes: [], arrivals: [] }),
  ...figures,
});
const runOf = (columns: Column[], rest: Partial<Run> = {}): Run => ({
  name: 'fault',
  summary: '',
  columns,
  skipped: [],
  stallMs: 0,
  ...rest,
});
const [POOL, FALLBACK, FAILED] = [{ server: 'a' }, { server: 'fallback' }, { failure: '502' }];
const BUSY = { stallMs: 501 };

describe('the setup', () => {
  it('measures the first example of the load balancing guide', () => {
    const guide = readFileSync(new URL('../../../../docs/load-balancing.md', import.meta.url), 'utf8');
    const [, example = ''] = /```json\n([^`]*)/.exec(guide) ?? [];
    expect(guideConfig([new AppServer('a', 3001), new AppServer('b', 3002)])).toEqual(JSON.parse(example));
  });

  it("measures the guide's recipe for a fast failover", () => {
    const guide = readFileSync(new URL('../../../../docs/load-balancing.md', import.meta.url), 'utf8');
    const [, recipe = ''] = /### Fast failover[^`]*```json\n([^`]*)/.exec(guide) ?? [];
    expect(JSON.parse(`{${recipe}}`).health).toEqual({ path: '/healthz', ...FAST_PROBES });
  });

  it('draws the same visits for the same seed, with both kinds of uploads', () => {
    const draw = (seed: number) => {
      const visits = visitsOf(seed, { uploads: true });
      return Array.from({ length: 50 }, () => visits.next().value);
    };
    expect(draw(1)).toEqual(draw(1));
    expect(draw(2)).not.toEqual(draw(1));
    const kinds = draw(1).map(({ method, bodyBytes, isChunked }) => `${method} ${bodyBytes} ${isChunked}`);
    expect(new Set(kinds)).toEqual(new Set(['GET 0 false', 'POST 524288 true', 'POST 524288 false']));
  });

  it('keeps the busy gunicorns two-thirds busy, with nine slow GETs', () => {
    const visits = visitsOf(1, INCIDENTS.find(({ name }) => name === 'busy-gunicorn') ?? {});
    const drawn = Array.from({ length: 1_200 }, () => visits.next().value);
    expect(drawn.filter(({ workMs }) => workMs === 3_000).map(({ method }) => method)).toEqual(
      Array(9).fill('GET'),
    );
    const totalMs = drawn.reduce((total, { workMs }) => total + workMs, 0);
    expect(totalMs / 3 / drawn.at(-1).dueMs).toBeCloseTo(2 / 3, 1);
  });

  it('refuses to compare with a folder that is not a checkout', async () => {
    const options = { quick: true, seed: 1, progress() {}, folder: import.meta.dirname };
    await expect(runIncidents(options, { beside: '.' })).rejects.toThrow('must be a checkout of Roundel');
  });
});

describe('counting', () => {
  it('counts failures by method, and only successes as slow', () => {
    const outcomes = outcomesOf({ ...POOL, endedAt: 1_000 }, { ...POOL, endedAt: 1_101 }, FAILED, FAILED, {
      method: 'POST',
      failure: 'timeout',
      endedAt: 9_000,
    });
    expect(totalsOf({ outcomes, arrivals: [] })).toEqual({
      requests: 5,
      failedGets: 2,
      failedPosts: 1,
      failures: { 'GET 502': 2, 'POST timeout': 1 },
      slow: 1,
      originRequests: 0,
      repeatedPosts: 0,
    });
  });

  it('does not count what was slow before the incident', () => {
    const outcomes = outcomesOf({ ...POOL, endedAt: 1_500 }, { ...POOL, endedAt: 2_500 });
    expect(totalsOf({ outcomes, arrivals: [], beganAt: 2_000 }).slow).toBe(1);
  });

  it('counts only its own arrivals, and only POSTs as repeated', () => {
    const outcomes = outcomesOf(POOL, { ...POOL, method: 'POST' }, { ...FAILED, method: 'POST' });
    const arrivals = ['0', '0', '1', '2', '2', 'other', 'other'];
    expect(totalsOf({ outcomes, arrivals })).toMatchObject({ originRequests: 5, repeatedPosts: 1 });
  });

  it('counts maintenance pages apart from failures', () => {
    const outcomes = outcomesOf(POOL, FALLBACK, FALLBACK, FAILED);
    expect(totalsOf({ outcomes, arrivals: [], feature: 'fallback' })).toMatchObject({
      maintenancePages: 2,
      failedGets: 1,
    });
  });

  it('counts a moved session once even if it returns, and a failure as no move', () => {
    const bob = [FAILED, { server: 'b' }].map((one) => ({ ...one, visitor: 'bob' }));
    const outcomes = outcomesOf(POOL, { server: 'b' }, { server: 'c' }, POOL, ...bob);
    expect(totalsOf({ outcomes, arrivals: [], feature: 'sticky' }).movedSessions).toBe(1);
  });

  it.each([
    ['at once', [POOL, POOL, POOL], { ms: 70, isBack: true }],
    ['after a relapse', [FAILED, POOL, FALLBACK, POOL, FAILED, POOL], { ms: 470, isBack: true }],
    ['after being held', [FAILED, { ...POOL, endedAt: 3_050 }], { ms: 3_000, isBack: true }],
    ['never', [FAILED, POOL, FALLBACK], { ms: 150, isBack: false }],
  ])('times visitors who are back %s', (_, all, recovery) => {
    expect(totalsOf({ outcomes: outcomesOf(...all), arrivals: [], recoveredAt: 50 }).recovery).toEqual(
      recovery,
    );
  });
});

describe('judging', () => {
  it.each<[number, number[], Partial<Run>, boolean]>([
    [2, [0, 30], {}, false],
    [3, [0, 30], {}, true],
    [50, [40], {}, false],
    [51, [40], {}, true],
    [1, [0], { goal: 'no request lost' }, true],
    [1, [0], { goal: 'no harm' }, true],
    [9, [0], BUSY, false],
    [9, [], {}, false],
  ])('takes %i failures beside %j in %j for worse: %s', (failedPosts, peers, rest, expected) => {
    const own = column('own', { failedPosts });
    const others = [
      column('beside'),
      column('tuned'),
      ...peers.map((failedGets) => column('peer', { failedGets })),
    ];
    expect(isWorse(own, runOf([own, ...others], rest))).toBe(expected);
  });

  const bad = {
    failedGets: 3,
    failedPosts: 1,
    repeatedPosts: 1,
    movedSessions: 2,
    recovery: { ms: 2_001, isBack: false },
  };
  const measured = (...runs: Run[]) => incidentNumbers(runs).map((row) => [row.measured, row.met]);

  it('misses each goal by the figures of this checkout', () => {
    const columns = [column('own'), column('own', bad), column('beside', bad), column('peer')];
    const runs = [
      runOf(columns, { goal: 'no request lost' }),
      runOf(columns, { goal: 'no harm' }),
      runOf([column('own')]),
    ];
    expect(measured(...runs)).toEqual([2, 4, 4, 2_001, 4, 2, 1].map((value) => [value, false]));
  });

  it('marks an accepted loss, but misses no goal for it', () => {
    const own = column('own', { failedGets: 80 });
    const runs = [{}, { goal: 'none' } as const].map((more) => runOf([own, column('peer')], more));
    expect(runs.map((run) => isWorse(own, run))).toEqual([true, true]);
    expect(runs.map((run) => incidentNumbers([run]).every(({ met }) => met))).toEqual([false, true]);
  });

  it('meets its goals whatever another checkout does', () => {
    expect(measured(runOf([column('own'), column('beside', bad), column('peer')]))).toEqual(
      Array(3).fill([0, true]),
    );
  });

  it('holds against the fast recipe only the POSTs that it repeats', () => {
    const fast = column('own-tuned', bad);
    const run = runOf([column('own'), fast, column('peer')], { goal: 'no harm' });
    expect(isWorse(fast, run)).toBe(false);
    expect(incidentNumbers([run]).filter(({ met }) => !met)).toMatchObject([
      { figure: 'POSTs that arrived twice', measured: 1 },
    ]);
  });

  it.each([{ brokenStreams: 1 }, { lostStatuses: 1 }])('takes %o for a broken invariant', (totals) => {
    const numbers = incidentNumbers([runOf([column('own', totals), column('peer')])]);
    expect(numbers.filter(({ met }) => !met)).toMatchObject([{ kind: 'invariant', measured: 1 }]);
  });

  it('takes only invariants from a busy run, and does not pass it', () => {
    const run = runOf([column('own', bad), column('peer')], { ...BUSY, goal: 'no harm' });
    expect(incidentNumbers([run])).toMatchObject([
      { figure: 'requests lost on healthy sites', kind: 'invariant', met: false },
      { figure: 'sessions moved by another client', kind: 'invariant', met: false },
      { figure: 'POSTs that arrived twice', kind: 'invariant', met: false },
      { figure: expect.stringContaining('not compared'), met: false },
    ]);
  });

  it('shows what is worse, missing, busy or a lower bound', () => {
    const columns = [column('own', bad), column('peer')];
    const text = incidentsTable({
      lab: 'incidents',
      environment: { ...describeEnvironment({ seed: 1, quick: true }, []), versions: { Caddy: '2.6.2' } },
      contenders: ['own', 'nginx', 'peer'],
      runs: [runOf(columns), runOf(columns, BUSY)],
      skipped: ['nginx: missing'],
      numbers: [],
    }).replaceAll(/[ │]+/g, ' ');
    for (const part of [
      'fault ! 4 (3+1) – 0',
      'fault (busy) 4 (3+1) – 0',
      'fault > 2.0',
      'incidents 2 0 2',
      'failed 8 0 0',
      'Skipped nginx',
      'Caddy 2.6 loses',
    ])
      expect(text).toContain(part);
  });
});

describe('the order of play', () => {
  it.each([
    ['a calm incident once', runOf([]), 1],
    ['a busy one twice', runOf([], BUSY), 2],
    ['a busy one with a repeated POST once', runOf([column('own', { repeatedPosts: 1 })], BUSY), 1],
    ['a busy one with a moved session once', runOf([column('own', { movedSessions: 1 })], BUSY), 1],
    [
      'a busy one that harmed a healthy site once',
      runOf([column('own', { failedGets: 1 })], { ...BUSY, goal: 'no harm' }),
      1,
    ],
    [
      'a busy one that only missed a goal twice',
      runOf([column('own', { failedGets: 1 })], { ...BUSY, goal: 'no request lost' }),
      2,
    ],
  ])('plays %s', async (_, run, expected) => {
    let plays = 0;
    await playAll(INCIDENTS.slice(0, 1), 2, async (_incident, onStarted) => {
      plays++;
      onStarted();
      return run;
    });
    expect(plays).toBe(expected);
  });

  it('starts one incident at a time, runs at most the given number, and keeps their order', async () => {
    const incidents = INCIDENTS.slice(0, 3);
    const begun: { onStarted(): void; end(): void }[] = [];
    const runs = playAll(
      incidents,
      2,
      ({ name }, onStarted) =>
        new Promise((played) => begun.push({ onStarted, end: () => played(runOf([], { name })) })),
    );
    const count = () => new Promise(setImmediate).then(() => begun.length);
    expect(await count()).toBe(1);
    begun[0]?.onStarted();
    expect(await count()).toBe(2);
    begun[1]?.onStarted();
    expect(await count()).toBe(2);
    begun[1]?.end();
    expect(await count()).toBe(3);
    for (const { end } of begun) end();
    expect((await runs).map(({ name }) => name)).toEqual(incidents.map(({ name }) => name));
  });
});

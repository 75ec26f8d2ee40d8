// What an isolate counts, and when it flushes that to the Telemetry object.
import { describe, expect, it } from 'vitest';
import type { RequestLine } from '../../../core/control-plane/api/diagnostics.ts';
import type { NewEvent } from '../../../core/events/event.ts';
import type {
  AppendReply,
  InFlight,
  KeptExplanation,
  TelemetryBatch,
  TelemetryRpc,
} from '../../../durable-objects/interfaces/telemetry.ts';
import { type RequestRecord, TelemetryRecorder } from '../../../worker/telemetry/telemetry-recorder.ts';

const NOW_MS = 1_800_000_000_000;

const event = (subject: string): NewEvent => ({ at: NOW_MS, type: 'purged', subject, detail: {} });

/** A Telemetry object that records what arrives and fails on demand, and a clock that the test advances. */
function recorderBench(hasManyIsolates = false, inFlight: () => InFlight = () => []) {
  const arrived: TelemetryBatch[] = [];
  const waits: { readonly until: number; readonly resolve: () => void }[] = [];
  let nowMs = NOW_MS;
  let pace: AppendReply = { everyMs: 10_000 };
  let mode: 'up' | 'slow' | 'down' | 'lost-answer' | 'silent' | 'overloaded' = 'up';
  const wait = (afterMs: number) =>
    new Promise<void>((resolve) => waits.push({ until: nowMs + afterMs, resolve }));
  const telemetry = {
    async append(sent: TelemetryBatch) {
      if (mode === 'down') throw new Error('unreachable');
      arrived.push(structuredClone(sent));
      if (mode === 'lost-answer') throw new Error('lost after execution');
      if (mode === 'overloaded') throw Object.assign(new Error('overloaded'), { overloaded: true });
      if (mode === 'slow') await wait(100);
      if (mode === 'silent') await new Promise(() => {});
      return pace;
    },
  } as unknown as TelemetryRpc;
  const recorder = new TelemetryRecorder({
    telemetryObject: () => telemetry,
    isolateId: 'isolate-1',
    now: () => nowMs,
    random: { next: () => 0.5 },
    hasManyIsolates: () => hasManyIsolates,
    inFlight,
    wait,
  });
  let leaders = 0;
  const context = {
    waitUntil: (promise: Promise<unknown>) => {
      leaders++;
      void promise;
    },
  };
  /** Lets time pass, timers in order. */
  const pass = async (ms: number) => {
    const end = nowMs + ms;
    for (;;) {
      for (let i = 0; i < 20; i++) await Promise.resolve();
      const due = waits.filter(({ until }) => until <= end).sort((a, b) => a.until - b.until)[0];
      if (!due) break;
      waits.splice(waits.indexOf(due), 1);
      nowMs = Math.max(nowMs, due.until);
      due.resolve();
    }
    nowMs = end;
  };
  return {
    recorder,
    context,
    arrived,
    pass,
    become: (next: typeof mode) => {
      mode = next;
    },
    /** Sets the pace that every later reply requests. */
    wantEvery: (everyMs: number, gapMs?: number, more = {}) => {
      pace = gapMs === undefined ? { everyMs } : { everyMs, gapMs, ...more };
    },
    leaders: () => leaders,
    /** As when the runtime cancels the requests that hold them. */
    loseTimers: () => {
      waits.length = 0;
    },
    request: (change: Partial<RequestRecord> = {}) =>
      recorder.request(
        {
          route: 'main',
          pool: 'web',
          backend: 'a',
          status: 200,
          cache: 'none',
          endedAt: nowMs,
          durationMs: 3,
          ...change,
        },
        context,
      ),
    /** Requests in distinct batches: what the Telemetry object would count. */
    counted: () =>
      [...new Map(arrived.map((sent) => [sent.sequence, sent])).values()]
        .flatMap((sent) => sent.requests)
        .reduce((sum, { count }) => sum + count, 0),
  };
}

describe('the recorder', () => {
  it('flushes at first after a second, then every ten while requests come, and soon after the last', async () => {
    const bench = recorderBench();
    const arrivals: number[] = [];
    for (let tenths = 0; tenths < 320; tenths++) {
      if (tenths < 270) bench.request();
      const before = bench.arrived.length;
      await bench.pass(100);
      if (bench.arrived.length > before) arrivals.push(tenths);
    }
    expect(arrivals).toHaveLength(4);
    const [first = 0, second = 0, third = 0, last = 0] = arrivals;
    expect(first).toBeLessThanOrEqual(10);
    for (const pause of [second - first, third - second]) {
      expect(pause).toBeGreaterThanOrEqual(100);
      expect(pause).toBeLessThanOrEqual(111);
    }
    expect(last).toBeLessThanOrEqual(270 + 30);
    expect(bench.counted()).toBe(270);
  });

  it('flushes each second while the figures are followed', async () => {
    const bench = recorderBench();
    bench.wantEvery(1_000);
    for (let i = 0; i < 100; i++) {
      bench.request();
      await bench.pass(100);
    }
    expect(bench.arrived.length).toBeGreaterThanOrEqual(8);
    bench.wantEvery(10_000);
    const before = bench.arrived.length;
    for (let i = 0; i < 100; i++) {
      bench.request();
      await bench.pass(100);
    }
    expect(bench.arrived.length - before).toBeLessThanOrEqual(2);
  });

  it('flushes at once on request, and resends later what did not arrive', async () => {
    const bench = recorderBench();
    bench.request();
    await bench.recorder.flush();
    expect(bench.counted()).toBe(1);
    bench.become('down');
    bench.request();
    await bench.recorder.flush();
    bench.become('up');
    await bench.pass(3_000);
    expect(bench.counted()).toBe(2);
    expect(new Set(bench.arrived.map(({ sequence }) => sequence)).size).toBe(bench.arrived.length);
  });

  it('lets no event wait for the counts', async () => {
    const bench = recorderBench();
    for (let i = 0; i < 35; i++) {
      bench.request();
      await bench.pass(100);
    }
    const before = bench.arrived.length;
    bench.recorder.event(event('now'), bench.context);
    bench.request();
    await bench.pass(1_000);
    expect(bench.arrived.slice(before).flatMap(({ events }) => events)).toHaveLength(1);
  });

  it('flushes the counts of a second in one batch, by one leader', async () => {
    const bench = recorderBench();
    for (let i = 0; i < 500; i++) bench.request({ backend: i % 2 ? 'a' : 'b' });
    expect(bench.leaders()).toBe(1);
    await bench.pass(1_000);
    expect(bench.arrived).toHaveLength(1);
    expect(bench.arrived[0]?.requests.map(({ backend, count }) => [backend, count])).toEqual([
      ['b', 250],
      ['a', 250],
    ]);
    expect(bench.arrived[0]?.requests[0]?.durationsMs).toHaveLength(32);
  });

  it('flushes at most 200 requested explanations and ten samples in a batch', async () => {
    const bench = recorderBench();
    const explain = (source: KeptExplanation['source']) =>
      bench.recorder.explanation({ id: 'i', source, route: null, text: '{}' }, bench.context);
    const sent = () =>
      (['token', 'sample'] as const).map(
        (source) => bench.arrived.at(-1)?.explanations?.filter((kept) => kept.source === source).length,
      );
    for (let i = 0; i < 300; i++) for (const source of ['token', 'sample'] as const) explain(source);
    expect([bench.recorder.canKeepExplanation('token'), bench.recorder.canKeepExplanation('sample')]).toEqual(
      [false, false],
    );
    await bench.pass(1_000);
    expect(sent()).toEqual([200, 10]);
    expect(bench.recorder.canKeepExplanation('sample')).toBe(true);
    explain('sample');
    await bench.pass(1_000);
    expect(sent()).toEqual([0, 1]);
    bench.request();
    await bench.pass(3_000);
    expect(bench.arrived.at(-1)).not.toHaveProperty('explanations');
  });

  it('leaves nothing behind while traffic goes on', async () => {
    const bench = recorderBench();
    for (let i = 0; i < 100; i++) {
      bench.request();
      await bench.pass(37);
    }
    await bench.pass(3_000);
    expect(bench.counted()).toBe(100);
    // 3.7 s of traffic: the first after a second, and one for the end.
    expect(bench.arrived.length).toBeLessThanOrEqual(2);
  });

  it('does not flush at once what was counted during a flush', async () => {
    const bench = recorderBench();
    bench.become('slow');
    for (let i = 0; i < 100; i++) {
      bench.request();
      await bench.pass(50);
    }
    await bench.pass(2_000);
    expect(bench.counted()).toBe(100);
    // 5 s of traffic: the first after a second, and one for the end.
    expect(bench.arrived.length).toBeLessThanOrEqual(2);
  });

  it('sends the same batch again until it is acknowledged, so nothing counts twice', async () => {
    const bench = recorderBench();
    bench.become('lost-answer');
    bench.request();
    await bench.pass(1_300);
    bench.request();
    await bench.pass(100);
    expect(bench.arrived.length).toBeGreaterThan(1);
    expect(new Set(bench.arrived.map(({ sequence }) => sequence))).toEqual(new Set([1]));
    bench.become('up');
    await bench.pass(4_000);
    expect(bench.counted()).toBe(2);
    expect(bench.arrived.at(-1)?.sequence).toBe(2);
  });

  it('goes on with the next request when the object was down for long', async () => {
    const bench = recorderBench();
    bench.become('down');
    bench.request();
    await bench.pass(60_000);
    expect(bench.arrived).toEqual([]);
    bench.become('up');
    bench.request();
    await bench.pass(1_500);
    expect(bench.counted()).toBe(2);
  });

  it('survives a leader that is cancelled: its flag expires', async () => {
    const bench = recorderBench();
    bench.request();
    bench.loseTimers();
    await bench.pass(1_999);
    bench.request();
    expect(bench.leaders()).toBe(1);
    await bench.pass(1);
    bench.request();
    expect(bench.leaders()).toBe(2);
    await bench.pass(1_000);
    expect(bench.counted()).toBe(3);
  });

  it('does not wait forever for an object that does not reply', async () => {
    const bench = recorderBench();
    bench.become('silent');
    bench.request();
    await bench.pass(7_000);
    expect(bench.arrived.length).toBeGreaterThan(1);
    bench.become('up');
    await bench.pass(20_000);
    bench.request();
    await bench.pass(2_000);
    expect(bench.counted()).toBe(2);
  });

  it('reports early when many backends would fill it, and merges attempts rather than dropping them', async () => {
    const bench = recorderBench();
    for (let second = 0; second < 10; second++) {
      for (let i = 0; i < 500; i++) bench.request({ backend: `b${i}` });
      await bench.pass(1_000);
    }
    await bench.pass(3_000);
    expect(bench.arrived.flatMap(({ requests }) => requests)).toHaveLength(5_000);

    const attempt = {
      pool: 'web',
      kind: 'first',
      outcome: 'origin-timeout',
      endedAt: 0,
      durationMs: 1,
    } as const;
    for (let i = 0; i < 2_010; i++) bench.recorder.attempt({ ...attempt, backend: `b${i}` });
    bench.request();
    await bench.pass(3_000);
    const merged = { backend: '(other)', outcome: 'origin-timeout', count: 10 };
    expect(bench.arrived.at(-1)?.attempts?.at(-1)).toMatchObject(merged);
  });

  it('counts the attempts that got 404 apart', async () => {
    const bench = recorderBench();
    const attempt = { pool: 'web', backend: 'a', kind: 'first', outcome: 'answered' } as const;
    for (const isNotFound of [false, true, true])
      bench.recorder.attempt({ ...attempt, isNotFound, endedAt: 0, durationMs: 1 });
    bench.request();
    await bench.pass(3_000);
    const counts = bench.arrived.at(-1)?.attempts?.map(({ isNotFound, count }) => [isNotFound, count]);
    expect(counts).toEqual([
      [undefined, 1],
      [true, 2],
    ]);
  });

  it('is bounded in counters and events, and reports what it dropped', async () => {
    const bench = recorderBench();
    bench.become('down');
    for (let i = 0; i < 5_000; i++) bench.request({ backend: `b${i}` });
    for (let i = 0; i < 1_500; i++) bench.recorder.event(event(String(i)), bench.context);
    await bench.pass(10_000);
    bench.become('up');
    bench.request();
    await bench.pass(3_000);
    const [first] = bench.arrived;
    expect(first?.requests.length).toBe(2_001);
    expect(first?.events.at(-1)).toMatchObject({ type: 'events-dropped', detail: { count: 500 } });
    expect(bench.counted()).toBe(5_001);
  });
});

describe('requests that the edge responded to by itself', () => {
  it('are reported with the id of each, a hundred to an event, and no more events than causes need', async () => {
    const bench = recorderBench();
    const fail = (id: number, detail: string) =>
      bench.recorder.failure(
        { at: NOW_MS, id: `id-${id}`, route: 'main', code: 'origin-timeout', detail },
        bench.context,
      );
    for (let id = 0; id < 250; id++) fail(id, 'web/a: late');
    fail(250, `web/b: ${'x'.repeat(5_000)}`);
    await bench.pass(1_500);
    fail(251, 'web/a: late');
    await bench.pass(1_500);
    const reported = bench.arrived.flatMap(({ events }) => events);
    expect(reported.map(({ type, subject }) => [type, subject])).toEqual(
      Array(5).fill(['request-failed', 'main']),
    );
    const ids = reported.map(({ detail }) => detail.requestIds as string[]);
    expect(ids.map(({ length }) => length)).toEqual([100, 100, 50, 1, 1]);
    expect(ids.flat()).toEqual(Array.from({ length: 252 }, (_, id) => `id-${id}`));
    expect(Math.max(...reported.map(({ detail }) => JSON.stringify(detail).length))).toBeLessThan(8_192);
  });
});

describe('requests counted by an isolate', () => {
  it('are counted by kind and second, in whatever order they come', async () => {
    const batches: TelemetryBatch[] = [];
    const background: Promise<unknown>[] = [];
    const recorder = new TelemetryRecorder({
      telemetryObject: () => ({ append: async (sent: TelemetryBatch) => batches.push(sent) }) as never,
      isolateId: 'isolate',
      now: () => 1_000,
      random: { next: () => 0.5 },
      wait: () => Promise.resolve(),
    });
    const context = { waitUntil: (work: Promise<unknown>) => background.push(work) } as never;
    const kinds = [
      {},
      { cache: 'hit' },
      { status: 404 },
      { route: 'other' },
      { pool: 'q' },
      { backend: 'b' },
      { endedAt: 2_000 },
    ];
    for (const [i, j] of [0, 1, 1, 2, 3, 3, 3, 4, 5, 6, 0, 0].entries()) {
      const plain = { route: 'r', pool: 'p', backend: 'a', status: 200, cache: 'none', endedAt: 1_000 };
      recorder.request({ ...plain, ...kinds[j], durationMs: i }, context);
    }
    await Promise.all(background);
    const counted = batches.flatMap(({ requests }) => requests);
    expect(counted.map(({ durationsMs }) => durationsMs)).toEqual([
      [0, 10, 11],
      [1, 2],
      [3],
      [4, 5, 6],
      [7],
      [8],
      [9],
    ]);
    expect(counted.map(({ count }) => count)).toEqual([3, 2, 1, 3, 1, 1, 1]);
  });
});

it('backs off from an overloaded object, and delivers exact counts after the last request', async () => {
  const { recorder, context, arrived, pass, become } = recorderBench();
  become('overloaded');
  for (let i = 0; i < 100; i++) {
    for (let other = 0; other < 20; other++) recorder.event(event('other'), context);
    recorder.shardIncident('load-shed', 3, context);
    await pass(100);
  }
  expect(arrived).toHaveLength(3);
  await pass(30_000);
  arrived.length = 0;
  become('up');
  await pass(10_000);
  const shed = arrived.flatMap(({ events }) => events).filter(({ subject }) => subject === 'shard-3');
  expect(shed.map(({ detail }) => detail)).toEqual([{ count: 10 }, { count: 90 }]);
});

describe('the recorder among many isolates', () => {
  /** The seconds after which a batch has arrived. The first batch gets the pace in its reply. */
  async function arrivals(
    gapMs: number | undefined,
    each: (bench: Bench, second: number) => void,
    more = {},
  ) {
    const bench = recorderBench();
    bench.wantEvery(10_000, gapMs, more);
    const seconds: number[] = [];
    for (let second = 0; second < 40; second++) {
      const before = bench.arrived.length;
      each(bench, second);
      await bench.pass(1_000);
      if (bench.arrived.length > before) seconds.push(second + 1);
    }
    return { seconds, bench };
  }
  type Bench = ReturnType<typeof recorderBench>;

  it('keeps counts for ten seconds although requests pause, and loses none', async () => {
    const rare = (bench: Bench, second: number) => second % 4 === 0 && second <= 24 && bench.request();
    const { seconds, bench } = await arrivals(250, rare);
    expect([seconds, bench.counted()]).toEqual([[1, 14, 26], 7]);
    expect((await arrivals(undefined, rare)).seconds).toHaveLength(7);
  });

  it('keeps few counts for as long as the object allows, and many for ten seconds', async () => {
    const atRate = (perSecond: number) => (bench: Bench, second: number) => {
      for (let i = 0; i < perSecond && second < 30; i++) bench.request();
    };
    const paced = (perSecond: number) => arrivals(250, atRate(perSecond), { quietMs: 20_000 });
    const quiet = await paced(1);
    await quiet.bench.pass(1_000);
    expect([quiet.seconds, quiet.bench.counted()]).toEqual([[1, 21], 30]);
    expect((await paced(3)).seconds).toEqual([1, 11, 21, 31]);
  });

  it('sends an event at a random time within the gap, and those that follow it a gap apart', async () => {
    const failing = ({ recorder, context }: Bench, second: number) =>
      (second === 0 || (second >= 20 && second < 30)) && recorder.event(event('shard'), context);
    const { seconds, bench } = await arrivals(5_000, failing);
    expect(seconds).toEqual([1, 23, 28, 33]);
    expect(bench.arrived.flatMap(({ events }) => events)).toHaveLength(11);
    expect((await arrivals(undefined, failing)).seconds).toHaveLength(11);
  });
});

describe('live tails', () => {
  function tailBench() {
    const bench = recorderBench();
    let passedMs = 0;
    const { tail } = bench.recorder.diagnostics;
    return {
      ...bench,
      tail,
      async pass(ms: number) {
        passedMs += ms;
        await bench.pass(ms);
      },
      request(url: string) {
        bench.request();
        if (tail.wantsRequests) tail.add({ at: NOW_MS + passedMs, url, status: 200 } as RequestLine, false);
      },
      order: (ageMs: number | null) =>
        ageMs === null
          ? bench.wantEvery(1_000)
          : bench.wantEvery(1_000, 0, { tails: [{ filter: {}, ageMs, ttlMs: 10_000 }] }),
      sent: () => bench.arrived.flatMap(({ tails = [] }) => tails),
    };
  }

  it('cost no traffic, and no work beyond the first requests of a batch, while none is open', async () => {
    const { request, tail, pass, sent, arrived } = tailBench();
    expect(tail.wantsRequests).toBe(true);
    for (let i = 0; i < 50; i++) request(`/${i}`);
    expect(tail.wantsRequests).toBe(false);
    await pass(5_000);
    expect([arrived.length, sent()]).toEqual([1, []]);
  });

  it('get the requests since their start from an isolate that learns of them later, each once', async () => {
    const { request, order, pass, sent } = tailBench();
    request('/before');
    await pass(600);
    request('/after');
    order(500);
    await pass(3_000);
    expect(sent().flatMap(({ lines }) => lines.map(({ url }) => url))).toEqual(['/after']);
    request('/later');
    await pass(3_000);
    expect(sent().flatMap(({ lines }) => lines.map(({ url }) => url))).toEqual(['/after', '/later']);
  });

  it('count what exceeds a batch, and end with the reply that no longer lists them', async () => {
    const { request, order, pass, sent } = tailBench();
    order(0);
    request('/first');
    await pass(3_000);
    for (let i = 0; i < 1_000; i++) request(`/${i}`);
    order(null);
    await pass(3_000);
    request('/last');
    await pass(3_000);
    expect(sent().map(({ lines, skipped }) => [lines.length, skipped])).toEqual([[200, 800]]);
  });
});

it.each([
  [false, [1, 11, 21, 31, 41]],
  [true, [10, 30, 40]],
])('with many isolates = %s, a new one reports after %j s', async (hasManyIsolates, expected) => {
  const { recorder, context, arrived, pass, wantEvery } = recorderBench(hasManyIsolates);
  const record = { route: 'r', pool: 'p', backend: 'b', status: 200, cache: 'hit', durationMs: 1 };
  wantEvery(10_000, 1_000, { quietMs: 20_000 });
  const seconds: number[] = [];
  for (let second = 0; second < 45; second++) {
    for (let n = 0; n < 5; n++) recorder.request({ ...record, endedAt: NOW_MS + 1_000 * second }, context);
    await pass(1_000);
    if (arrived.length > seconds.length) seconds.push(second + 1);
  }
  expect(seconds).toEqual(expected);
});

it('reports a long request every ten seconds, then its end, and nothing while idle', async () => {
  let open: InFlight = [];
  const { recorder, arrived, pass } = recorderBench(false, () => open);
  const reportsIn = async (seconds: number) => {
    for (let i = 0; i < seconds; i++) await recorder.reportInFlight().then(() => pass(1_000));
    return arrived.splice(0).map(({ inFlight }) => inFlight);
  };
  expect(await reportsIn(30)).toEqual([]);
  open = [['web', 'a', 1]];
  expect(await reportsIn(25)).toEqual([open, open, open]);
  open = [];
  expect(await reportsIn(30)).toEqual([[]]);
});

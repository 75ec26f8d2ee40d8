// The snapshot source, with a directory, a clock and timers that the test controls.
import { describe, expect, it, vi } from 'vitest';
import type { Config } from '../../../core/config/schema/schema.ts';
import {
  UNUSABLE_CONFIG,
  waitingForWitnessesMessage,
} from '../../../core/control-plane/directory/refusals.ts';
import { SuccessLog } from '../../../core/load-balancing/health/success-log.ts';
import { VERSION } from '../../../core/version.ts';
import type { SnapshotReply, SnapshotRequest } from '../../../durable-objects/interfaces/directory.ts';
import { Waits } from '../../../runtime/waits.ts';
import { SnapshotSource } from '../../../worker/isolate/config-snapshot.ts';

/** Time passes only when the test advances it. */
function setUp(configMs = 2_000, missingBindings: string | null = null, isSupervised = false) {
  let nowMs = 1_000_000;
  const timers: { at: number; fire: () => void }[] = [];
  const queries: SnapshotRequest[] = [];
  const directory = {
    version: 1,
    healthEpoch: 0,
    release: VERSION as string | undefined,
    /** How many ms a reply takes; null if it never comes. */
    latencyMs: 1 as number | null,
    fails: false,
    failure: 'unreachable',
    overloaded: false,
    /** Until then it checks its witnesses, and `storedVersion` is all that it has. */
    startsUntil: 0,
    storedVersion: 1,
  };
  const sleep = (ms: number) =>
    new Promise<void>((resolve) => {
      timers.push({ at: nowMs + Math.max(ms, 0), fire: resolve });
    });
  const proofs = new SuccessLog();
  const source = new SnapshotSource({
    random: { next: () => 0 },
    proofs,
    missingBindings,
    isSupervised,
    now: () => nowMs,
    sleep,
    waits: new Waits(
      () => nowMs,
      (woken, ms) => Promise.race([woken, sleep(ms).then(() => null)]),
    ),
    directory: () => ({
      async snapshot(query) {
        queries.push(query);
        if (nowMs < directory.startsUntil && query.acceptsProvisional) {
          await sleep(1);
          return {
            ...replyTo(query, directory.storedVersion, 0, configMs, directory.release),
            isProvisional: true,
          };
        }
        if (nowMs < directory.startsUntil) await sleep(directory.startsUntil - nowMs);
        const reply = replyTo(query, directory.version, directory.healthEpoch, configMs, directory.release);
        if (directory.latencyMs === null) return new Promise<never>(() => {});
        await sleep(directory.latencyMs);
        if (directory.fails)
          throw Object.assign(new Error(directory.failure), { overloaded: directory.overloaded });
        return reply;
      },
    }),
  });
  const settle = async () => {
    for (let i = 0; i < 20; i++) await Promise.resolve();
  };
  const advance = async (ms: number) => {
    const untilMs = nowMs + ms;
    await settle();
    for (;;) {
      timers.sort((a, b) => a.at - b.at);
      const next = timers[0];
      if (!next || next.at > untilMs) break;
      timers.shift();
      nowMs = next.at;
      next.fire();
      await settle();
    }
    nowMs = untilMs;
    await settle();
  };
  /** How long `current()` took, and what it returned, within `limitMs`. */
  const getCurrent = async (limitMs = 5_000, request: Request | null = null) => {
    const startedAt = nowMs;
    let done: { version: number | null; tookMs: number } | null = null;
    const background: Promise<unknown>[] = [];
    const context = { waitUntil: (promise: Promise<unknown>) => background.push(promise) };
    const current = request ? source.forRouting(request, context, nowMs) : source.current(context);
    void Promise.resolve(current).then((snapshot) => {
      done = { version: snapshot?.version ?? null, tookMs: nowMs - startedAt };
    });
    for (let waitedMs = 0; done === null && waitedMs < limitMs; waitedMs++) await advance(1);
    return (
      (done as { version: number | null; tookMs: number } | null) ?? { version: null, tookMs: Number.NaN }
    );
  };
  return { source, directory, queries, getCurrent, advance, proofs };
}

function replyTo(
  query: SnapshotRequest,
  version: number,
  healthEpoch: number,
  configMs: number,
  release: string | undefined,
): SnapshotReply {
  const shards: Config['shards'] = { count: 1, replicas: 1, regions: ['weur'] };
  const config: Config = {
    pools: {},
    routes: [],
    shards,
    staleness: { boundMs: 5_000, configMs, keepWarm: false },
    cache: { shardBytesMax: 1_048_576, crawlThreshold: 0, slicesBytesMax: 0 },
    l1: { bytesMax: 0 },
    accessLog: { sampleRatio: 0, query: [], headers: [] },
    alerts: [],
  };
  const isKnown =
    query.version === version && (!release || [undefined, release].includes(query.parsedBy as string));
  return {
    version,
    healthEpoch,
    boundSince: 0,
    config: isKnown ? null : config,
    parsedBy: release,
    health: query.healthEpoch === healthEpoch ? null : {},
    shardMap: query.mapEpoch === 1 ? null : { epoch: 1, slots: [], groups: [] },
  };
}

it.for([
  [true, 1],
  [false, null],
] as const)(
  'a request waits over ten seconds for its first snapshot only under a supervisor: %s',
  async ([isSupervised, version]) => {
    const { directory, getCurrent } = setUp(2_000, null, isSupervised);
    directory.latencyMs = 11_000;
    expect(await getCurrent(12_000, new Request('http://a.test/'))).toMatchObject({ version });
  },
);

describe('with a Directory that is starting, on storage that was rolled back,', () => {
  const START_MS = 1_000;
  function starting() {
    const parts = setUp(60_000);
    Object.assign(parts.directory, { version: 2, startsUntil: 1_000_000 + START_MS });
    return { ...parts, getAsVisitor: () => parts.getCurrent(5_000, new Request('http://site.test/')) };
  }

  it('visitors do not wait, and the isolate polls until it has the recovered version', async () => {
    const { getAsVisitor, advance } = starting();
    expect(await getAsVisitor()).toEqual({ version: 1, tookMs: 1 });
    await advance(START_MS);
    expect(await getAsVisitor()).toEqual({ version: 1, tookMs: 0 });
    await advance(10);
    expect(await getAsVisitor()).toEqual({ version: 2, tookMs: 0 });
  });

  it('a long `configMs` does not apply to the provisional snapshot', async () => {
    const { getAsVisitor, advance } = starting();
    await getAsVisitor();
    await advance(2_000);
    expect((await getAsVisitor()).version).toBe(2);
  });

  it('other callers wait for the recovered version, also if they come with the first visitor', async () => {
    const later = starting();
    await later.getAsVisitor();
    expect((await later.getCurrent()).version).toBe(2);

    const { source, getCurrent } = starting();
    void source.forRouting(new Request('http://site.test/'), { waitUntil() {} }, 1_000_000);
    expect((await getCurrent()).version).toBe(2);
  });
});

describe('SnapshotSource', () => {
  it('does not go by a long `configMs` after a shard has failed', async () => {
    const { source, directory, getCurrent, advance } = setUp(60_000);
    const routed = async () => {
      const request = new Request('http://site.test/');
      const current = source.forRouting(request, { waitUntil: () => {} }, 1_010_000);
      await advance(10);
      return (await current)?.version;
    };
    await getCurrent();
    directory.version = 2;
    await advance(10_000);
    expect(await routed()).toBe(1);
    source.resetAgeLimits();
    expect(await routed()).toBe(2);
  });

  it('waits for the first snapshot and calls the Directory once for many requests', async () => {
    const { directory, queries, source, advance } = setUp();
    directory.latencyMs = 30;
    const versions: (number | null)[] = [];
    for (let i = 0; i < 50; i++) {
      const current = source.current({ waitUntil: () => {} });
      void Promise.resolve(current).then((snapshot) => versions.push(snapshot?.version ?? null));
    }
    await advance(40);
    expect(versions).toEqual(Array(50).fill(1));
    expect(queries).toEqual([{ version: -1, healthEpoch: -1, mapEpoch: -1 }]);
  });

  it('gives up after 2 s without a snapshot, and has retried meanwhile', async () => {
    const { directory, queries, getCurrent } = setUp();
    directory.fails = true;
    const { version, tookMs } = await getCurrent();
    expect(version).toBeNull();
    expect(tookMs).toBeGreaterThanOrEqual(2_000);
    expect(tookMs).toBeLessThan(2_100);
    // After 0, 50, 150, 350, 750, 1,250 and 1,750 ms.
    expect(queries.length).toBe(7);
  });

  it('uses a recent snapshot at once, and refreshes it in the background after 1.2 s', async () => {
    const { directory, queries, getCurrent, advance } = setUp();
    await getCurrent();
    await advance(1_100);
    expect(await getCurrent()).toEqual({ version: 1, tookMs: 0 });
    expect(queries).toHaveLength(1);
    await advance(200);
    directory.version = 2;
    // Returned at once, and checked in the background.
    expect((await getCurrent()).version).toBe(1);
    await advance(5);
    expect(queries).toHaveLength(2);
    expect((await getCurrent()).version).toBe(2);
  });

  it('checks first if a new version could be two seconds old', async () => {
    const { directory, getCurrent, advance } = setUp();
    await getCurrent();
    await advance(1_850);
    directory.version = 2;
    expect((await getCurrent()).version).toBe(2);
  });

  it('waits out one slow reply after a pause, with all requests that come meanwhile', async () => {
    const { directory, getCurrent, advance } = setUp();
    await getCurrent();
    await advance(2_100);
    Object.assign(directory, { latencyMs: 1_200, version: 2 });
    const results = await Promise.all([getCurrent(), getCurrent()]);
    expect(results.map(({ version }) => version)).toEqual([2, 2]);
  });

  it('does not wait that long for a directory that fails', async () => {
    const { directory, getCurrent, advance } = setUp();
    await getCurrent();
    await advance(2_100);
    directory.fails = true;
    expect((await getCurrent()).tookMs).toBeLessThan(110);
  });

  it('waits at most 100 ms for a check under way, goes on with the old snapshot, and then does not wait for a while', async () => {
    const { directory, getCurrent, advance } = setUp();
    await getCurrent();
    await advance(1_250);
    directory.latencyMs = null;
    await getCurrent();
    await advance(600);
    const first = await getCurrent();
    expect(first.version).toBe(1);
    expect(first.tookMs).toBeGreaterThanOrEqual(100);
    expect(first.tookMs).toBeLessThan(110);
    expect((await getCurrent()).tookMs).toBe(0);
    await advance(1_850);
    expect((await getCurrent()).tookMs).toBeGreaterThanOrEqual(100);
  });

  it.each([
    [2_000, 100],
    [4_000, 100],
    [20_000, 500],
    [60_000, 1_500],
    [86_400_000, 1_500],
  ])(
    'waits for a directory that stays silent the longer the pause was: after %i ms for %i ms',
    async (pauseMs, waitMs) => {
      const { directory, getCurrent, advance } = setUp();
      await getCurrent();
      await advance(2_000);
      directory.latencyMs = null;
      expect((await getCurrent()).tookMs).toBe(1_500);
      await advance(pauseMs);
      const { version, tookMs } = await getCurrent();
      expect(version).toBe(1);
      expect(tookMs).toBeGreaterThanOrEqual(waitMs);
      expect(tookMs).toBeLessThan(waitMs + 10);
    },
  );

  it('uses the newest version after a pause, however far the directory is', async () => {
    const { directory, getCurrent, advance } = setUp();
    directory.latencyMs = 250;
    await getCurrent();
    await advance(60_000);
    directory.version = 2;
    expect((await getCurrent()).version).toBe(2);
  });

  it.each([200, 600])('waits for a directory that is %i ms away after a short pause', async (latencyMs) => {
    const { directory, getCurrent, advance } = setUp();
    directory.latencyMs = latencyMs;
    await getCurrent();
    await advance(3_000);
    directory.version = 2;
    expect(await getCurrent()).toEqual({ version: 2, tookMs: latencyMs });
  });

  it('lets requests wait shortly while the directory is silent, and longer after a pause', async () => {
    const { source, directory, getCurrent, advance } = setUp();
    await getCurrent();
    directory.latencyMs = null;
    await advance(600_000);
    const first = vi.fn();
    void Promise.resolve(source.current({ waitUntil() {} })).then(first);
    await advance(1_400);
    expect(first).not.toHaveBeenCalled();
    // The last request gives up at the same time as the first.
    expect((await getCurrent()).tookMs).toBe(100);
    expect(first).toHaveBeenCalled();
    await advance(1_850);
    expect((await getCurrent()).tookMs).toBeLessThan(110);
    await advance(60_000);
    expect((await getCurrent()).tookMs).toBeGreaterThanOrEqual(1_500);
  });

  it('recovers when a silent directory replies again', async () => {
    const { directory, getCurrent, advance } = setUp();
    await getCurrent();
    directory.latencyMs = null;
    await advance(1_500);
    await getCurrent();
    directory.latencyMs = 1;
    directory.version = 7;
    await advance(1_600);
    expect((await getCurrent()).version).toBe(7);
  });

  it('polls at the next request after a reply mentioned a newer version', async () => {
    const { source, directory, queries, getCurrent, advance } = setUp();
    await getCurrent();
    await advance(100);
    directory.healthEpoch = 5;
    source.observeVersions(1, 5);
    await getCurrent();
    await advance(5);
    expect(queries).toHaveLength(2);
    expect(source.peek()?.healthEpoch).toBe(5);
    // A version that is already known causes no poll.
    source.observeVersions(1, 5);
    await getCurrent();
    await advance(5);
    expect(queries).toHaveLength(2);
  });

  it('does not poll while shards report that there is nothing newer', async () => {
    const { source, directory, queries, getCurrent, advance } = setUp();
    await getCurrent();
    for (let i = 0; i < 10; i++) {
      await advance(1_000);
      source.observeVersions(1, 0, { mapEpoch: 1, at: 1_000_000 + 1_000 * i + 500 });
      expect((await getCurrent()).tookMs).toBe(0);
    }
    expect(queries).toHaveLength(1);
    // A report about another map, or about a version that this isolate lacks, proves nothing.
    directory.version = 2;
    source.observeVersions(2, 0, { mapEpoch: 1, at: 2_000_000 });
    source.observeVersions(1, 0, { mapEpoch: 2, at: 2_000_000 });
    await getCurrent();
    await advance(5);
    expect(source.peek()?.version).toBe(2);
  });

  it('polls every half second while it has proofs to send', async () => {
    const { source, proofs, queries, getCurrent, advance } = setUp();
    await getCurrent();
    for (let i = 1; i <= 50; i++) {
      await advance(100);
      const nowMs = 1_000_000 + 100 * i;
      proofs.record(1, 'web', 'a', true, nowMs);
      source.observeVersions(1, 0, { mapEpoch: 1, at: nowMs });
      await getCurrent();
    }
    const { length } = queries.filter((query) => query.proofs);
    expect(length).toBeGreaterThanOrEqual(8);
    expect(length).toBeLessThanOrEqual(10);
  });

  it('sends proofs with its queries, each once, and not with the first query', async () => {
    const { proofs, queries, getCurrent, advance } = setUp();
    proofs.record(1, 'web', 'a', true, 999_990);
    await getCurrent();
    expect(queries[0]).not.toHaveProperty('proofs');
    await advance(1_500);
    await getCurrent();
    await advance(1_500);
    await getCurrent();
    expect(queries.map((query) => query.proofs)).toEqual([
      undefined,
      [['web', 'a', expect.any(Number)]],
      undefined,
    ]);
    expect(queries[1]?.proofs?.[0]?.[2]).toBeGreaterThanOrEqual(1_510);
  });

  it('keeps the objects of unchanged parts, so that nothing is compiled again', async () => {
    const { source, directory, getCurrent, advance } = setUp();
    await getCurrent();
    const before = source.peek();
    directory.healthEpoch = 1;
    await advance(1_500);
    await getCurrent();
    const after = source.peek();
    expect(after?.healthEpoch).toBe(1);
    expect(after?.config).toBe(before?.config);
    expect(after?.shardMap).toBe(before?.shardMap);
  });
});

it('backs off from an overloaded directory, and serves from its copy', async () => {
  const { getCurrent, advance, directory, queries } = setUp();
  await getCurrent();
  Object.assign(directory, { fails: true, overloaded: true });
  for (let i = 0; i < 90; i++) {
    await advance(100);
    expect((await getCurrent()).version).toBe(1);
  }
  expect(queries).toHaveLength(1 + 3);
});

it('passes on why an empty Directory refuses, but none of its other errors, which may quote secrets', async () => {
  const { source, directory, getCurrent } = setUp();
  Object.assign(directory, { fails: true, failure: waitingForWitnessesMessage(['witness-1']) });
  expect((await getCurrent()).version).toBeNull();
  expect(source.refusal()).toBe(directory.failure);
  directory.failure = 'Cannot use configuration version 2: secret';
  await getCurrent();
  expect(source.refusal()).toBe(UNUSABLE_CONFIG);
  directory.failure = 'Another error: secret';
  await getCurrent();
  expect(source.refusal()).toBeNull();
});

it('does not keep querying a Directory that fails for a binding which this Worker lacks', async () => {
  const lacks = 'the Worker lacks the Durable Object binding SHARD_REPLICA';
  const queriesOf = async (missingBindings: string | null, failure: string) => {
    const { directory, queries, getCurrent } = setUp(2_000, missingBindings);
    Object.assign(directory, { fails: true, failure });
    await getCurrent();
    return queries.length;
  };
  expect(await queriesOf(lacks, lacks)).toBe(1);
  expect(await queriesOf(lacks, 'unreachable')).toBeGreaterThan(1);
  // The deployment that adds the binding may reach the Directory later than this isolate.
  expect(await queriesOf(null, lacks)).toBeGreaterThan(1);
});

it("gets the same version again with this release's defaults, even if shards confirm its snapshot", async () => {
  const { source, directory, queries, getCurrent, advance } = setUp();
  const serve = async (seconds: number) => {
    const before = queries.length;
    for (let i = 0; i < seconds; i++) {
      await advance(1_000);
      source.observeVersions(1, 0, { mapEpoch: 1, at: Number.MAX_SAFE_INTEGER });
      await getCurrent();
    }
    return queries.length - before;
  };
  directory.release = undefined;
  await getCurrent();
  const { config } = source.peek() ?? {};
  expect(await serve(22)).toBe(4);
  expect(source.peek()?.config).toBe(config);

  directory.release = VERSION;
  expect(await serve(22)).toBe(1);
  expect(source.peek()).toMatchObject({ version: 1, parsedBy: VERSION });
  expect(source.peek()?.config).not.toBe(config);
});

// Isolates of some data centers with the product's own snapshot source, on simulated time: a Directory whose
// configuration changes, a cache that loses and reorders writes, and clocks that differ.

import type { Config } from '../../../core/config/schema/schema.ts';
import { PollRate } from '../../../core/control-plane/directory/shared-checks.ts';
import { seededRandom } from '../../../core/random.ts';
import { CLOCK_SLACK_MS } from '../../../core/support/time/clock-slack.ts';
import { VERSION } from '../../../core/version.ts';
import type { SnapshotReply, SnapshotRequest } from '../../../durable-objects/interfaces/directory.ts';
import { Waits } from '../../../runtime/waits.ts';
import { SnapshotSource } from '../../../worker/isolate/config-snapshot.ts';
import { SEALED_READ_MS } from '../../../worker/isolate/sealed-cache.ts';
import { SharedSnapshots } from '../../../worker/isolate/shared-snapshots.ts';

export interface WorldSetting {
  readonly seed: number;
  readonly centers: number;
  readonly isolatesOfCenter: number;
  /** Mean time between two requests of an isolate. */
  readonly gapMs: number;
  readonly seconds: number;
  /** Mean time between two changes of configuration or health. */
  readonly changeEveryMs: number;
  /** Each version has one of these as its `configMs`. */
  readonly configMs: readonly number[];
  /** Share of the cache's calls that are lost or slow. */
  readonly cacheFaults: number;
}

export interface WorldOutcome {
  readonly requests: number;
  /** Requests that got no snapshot, or one which had been outdated for longer than its `configMs`. */
  readonly tooOld: number;
  /** Requests that got one which had been outdated for more than half of that. */
  readonly old: number;
  /** Measured over the second half of the run. */
  readonly queriesPerSecond: number;
  readonly checksRead: number;
  readonly snapshotsWritten: number;
}

const BEGINS_AT = 1_000_000_000;
const STEP_MS = 5;
/** Enough for the longest chain of promises that one timer sets off. */
const TURNS = 24;

export async function playSnapshots(setting: WorldSetting): Promise<WorldOutcome> {
  const random = seededRandom(setting.seed);
  const between = (min: number, max: number) => min + random.next() * (max - min);
  const pick = () => setting.configMs[Math.floor(between(0, setting.configMs.length))] ?? 0;
  const endsAt = BEGINS_AT + 1_000 * setting.seconds;
  const counts = { requests: 0, tooOld: 0, old: 0, queries: 0, checksRead: 0, snapshotsWritten: 0 };
  let nowMs = BEGINS_AT;
  const timers = new Map<number, (() => void)[]>();
  const sleep = (ms: number) =>
    new Promise<void>((resolve) => {
      const at = nowMs + STEP_MS * Math.max(1, Math.ceil(ms / STEP_MS));
      timers.set(at, [...(timers.get(at) ?? []), resolve]);
    });

  /** By version and by health epoch: when the next one came. */
  const outdatedAt = { version: [] as number[], healthEpoch: [] as number[] };
  const configs = [pick()];
  const rate = new PollRate();
  const replyTo = (query: SnapshotRequest): SnapshotReply => {
    const [version, healthEpoch] = [outdatedAt.version.length, outdatedAt.healthEpoch.length];
    if (nowMs >= (BEGINS_AT + endsAt) / 2 && nowMs < endsAt) counts.queries++;
    const config = { staleness: { configMs: configs[version] }, routes: [{ id: `${version}` }] } as Config;
    return {
      version,
      healthEpoch,
      boundSince: 0,
      config: query.version === version ? null : config,
      parsedBy: VERSION,
      health: query.healthEpoch === healthEpoch ? null : { [healthEpoch]: {} },
      shardMap: query.mapEpoch === 1 ? null : { epoch: 1, slots: [], groups: [] },
      ...(rate.recordPoll(nowMs) && { isBusy: true }),
    };
  };
  const change = async () => {
    for (;;) {
      await sleep(between(0, 2 * setting.changeEveryMs));
      const what = random.next() < 0.5 ? 'version' : 'healthEpoch';
      outdatedAt[what].push(nowMs);
      if (what === 'version') configs.push(pick());
    }
  };

  const cacheOf = (entries: Map<string, string>) => ({
    isAvailable: () => true,
    async read(_: unknown, name: string) {
      if (name === 'check') counts.checksRead++;
      const isLost = random.next() < setting.cacheFaults;
      const text = isLost ? undefined : entries.get(name);
      await sleep(isLost ? SEALED_READ_MS : between(1, 10));
      return text === undefined ? null : JSON.parse(text);
    },
    async write(_: unknown, name: string, value: object) {
      if (name === 'snapshot') counts.snapshotsWritten++;
      const text = JSON.stringify(value);
      await sleep(random.next() < setting.cacheFaults ? between(0, 5_000) : between(1, 10));
      if (random.next() >= setting.cacheFaults) entries.set(name, text);
    },
  });

  const sendRequest = async (source: SnapshotSource, now: () => number) => {
    const cameAt = nowMs;
    const snapshot = await source.forRouting({ url: '' }, { waitUntil: () => {} }, now());
    if (snapshot === null) return void counts.tooOld++;
    // By content, not by the numbers that the snapshot claims.
    const version = Number(snapshot.config.routes[0]?.id);
    const healthEpoch = Number(Object.keys(snapshot.health)[0]);
    const since = Math.min(
      outdatedAt.version[version] ?? cameAt,
      outdatedAt.healthEpoch[healthEpoch] ?? cameAt,
    );
    const share = (cameAt - since) / (configs[version] ?? 0);
    counts.requests++;
    if (share > 1) counts.tooOld++;
    if (share > 0.5) counts.old++;
  };
  const isolate = async (entries: Map<string, string>, oneWayMs: number) => {
    const aheadMs = random.next() < 0.5 ? 0 : CLOCK_SLACK_MS;
    const now = () => nowMs + aheadMs;
    const snapshot = async (query: SnapshotRequest) => {
      await sleep(oneWayMs);
      const reply = replyTo(query);
      await sleep(oneWayMs);
      return reply;
    };
    const shared = new SharedSnapshots({ now, random, cache: cacheOf(entries) });
    const waits = new Waits(now, (woken, ms) => Promise.race([woken, sleep(ms).then(() => null)]));
    const source = new SnapshotSource({ now, waits, random, sleep, shared, directory: () => ({ snapshot }) });
    while (nowMs < endsAt) {
      await sleep(-setting.gapMs * Math.log(1 - random.next()));
      void sendRequest(source, now);
    }
  };

  void change();
  for (let center = 0; center < setting.centers; center++) {
    const [entries, oneWayMs] = [new Map<string, string>(), between(5, 140)];
    for (let i = 0; i < setting.isolatesOfCenter; i++) void isolate(entries, oneWayMs);
  }
  for (; nowMs < endsAt + 2_000; nowMs += STEP_MS) {
    const due = timers.get(nowMs);
    if (due === undefined) continue;
    timers.delete(nowMs);
    for (const fire of due) fire();
    for (let turn = 0; turn < TURNS; turn++) await Promise.resolve();
  }
  const { queries, ...rest } = counts;
  return { ...rest, queriesPerSecond: queries / (setting.seconds / 2) };
}

// The isolate's copy of configuration, health and shard map. It is kept less than two seconds old: by asking the
// Directory, or by what answers of shards tell. The older the copy is, the longer a request waits for the Directory,
// which may be on another continent. One request at a time asks, and leaves the answer in plain variables. Other
// requests look at these by timers of their own: a promise that another request resolves may continue in the wrong
// context, or hang if that request is cancelled.

import type { Config } from '../../core/config/schema/schema.ts';
import { refusalIn } from '../../core/directory/refusals.ts';
import type { ProofLog } from '../../core/load-balancing/health/proof-log.ts';
import { Backoff, type BackoffRange, isOverloaded, OVERLOAD_BACKOFF } from '../../core/overload/backoff.ts';
import type { Random } from '../../core/random.ts';
import { RoundTrip } from '../../core/round-trip.ts';
import type {
  DirectoryRpc,
  HealthVerdicts,
  ShardMap,
  SnapshotAnswer,
} from '../../durable-objects/interfaces/directory.ts';
import type { Background } from '../runtime/waiting.ts';
import type { NewestNews } from '../shards/shard-client.ts';

export interface EdgeSnapshot {
  readonly version: number;
  readonly healthEpoch: number;
  /** The version since which the staleness bound has its value. */
  readonly boundSince: number;
  readonly config: Config;
  readonly health: HealthVerdicts;
  readonly shardMap: ShardMap;
  /**
   * Identifies this deployment, for CDN-Loop. The first release's Directory, which may still run during a deployment,
   * does not send it.
   */
  readonly deployment?: string | undefined;
}

/** Up to this age the Directory is not asked. */
const QUIET_MS = 1_200;
/** Up to this age requests use the copy while the Directory is asked. Beyond, they wait for its answer. */
const TRUSTED_MS = 1_800;
/** They wait for two round trips, or for this share of the copy's age: an idle Directory has to start first. */
const WAIT_SHARE_OF_AGE = 1 / 40;
/** Enough for a Directory that is near. */
const CHECK_WAIT_MS_MIN = 100;
/** Reached at an age of one minute. Enough for a Directory that is far. */
const CHECK_WAIT_MS_MAX = 1_500;
const FIRST_WAIT_MS = 2000;
/** After this time a check may have died with its request, and another may start. */
const CHECK_EXPIRES_MS = 1500;
/** Shortest time between two checks. */
const CHECK_SPACING_MS = 50;
const RETRY_BACKOFF: BackoffRange = { minMs: CHECK_SPACING_MS, maxMs: 500 };
/** Polls slow down with the crowd, or thousands of them would keep the isolate from reading the answer. */
const POLL_MS_MIN = 4;
const POLL_MS_PER_WAITER = 0.1;
/** Proofs are sent with the questions. They must arrive before the next probe, which may come each second. */
const TELL_EVERY_MS = 500;

export interface SnapshotSourceParts {
  now(): number;
  readonly random: Random;
  directory(): Pick<DirectoryRpc, 'snapshot'>;
  /** Resolves after `ms`, by a timer of the calling request. */
  sleep(ms: number): Promise<void>;
  /** Sent with the question. If that fails they are lost, which costs a probe. */
  readonly proofs?: Pick<ProofLog, 'take' | 'isEmpty'>;
}

export class SnapshotSource {
  readonly #parts: SnapshotSourceParts;
  readonly #roundTrip = new RoundTrip();
  readonly #backoff: Backoff;
  #snapshot: EdgeSnapshot | null = null;
  /** When the last answered check was sent. */
  #checkedAt = Number.NEGATIVE_INFINITY;
  /** When a request last waited in vain. Others then wait no more for a while, as if that had been a check. */
  #gaveUpAt = Number.NEGATIVE_INFINITY;
  #checkStartedAt = Number.NEGATIVE_INFINITY;
  /** Requests that have begun to wait since then. */
  #waiters = 0;
  #isChecking = false;
  #newerExists = false;
  #refusal: string | null = null;

  constructor(parts: SnapshotSourceParts) {
    this.#parts = parts;
    this.#backoff = new Backoff(parts.random);
  }

  /** The copy as it is. */
  peek(): EdgeSnapshot | null {
    return this.#snapshot;
  }

  /** Why the Directory refused the last failed check, if it said so. */
  refusal(): string | null {
    return this.#refusal;
  }

  /**
   * Less than two seconds old if the Directory answers; null if this isolate has none after 2 s. Returns at once if no
   * wait is needed, as for nearly all requests. `nowMs`: the time, if the caller knows it.
   */
  current(background: Background, nowMs = this.#parts.now()): EdgeSnapshot | Promise<EdgeSnapshot | null> {
    if (this.#snapshot === null) return this.#first(background);
    const ageMs = nowMs - this.#checkedAt;
    const hasToTell = this.#parts.proofs?.isEmpty === false && nowMs - this.#checkStartedAt >= TELL_EVERY_MS;
    if (ageMs >= (this.#newerExists ? 0 : QUIET_MS) || hasToTell) this.#startCheck(background);
    const mustWait = ageMs >= TRUSTED_MS && nowMs - this.#gaveUpAt >= TRUSTED_MS;
    return mustWait ? this.#checked(background) : this.#snapshot;
  }

  /**
   * Another object's answer mentioned these numbers. If they are newer, the Directory is asked soon. If they are the
   * same, and were the `newest` at that time, this counts as a check.
   */
  heardOf(version: number, healthEpoch: number, newest?: NewestNews): void {
    const known = this.#snapshot;
    const isSame =
      known?.version === version &&
      known.healthEpoch === healthEpoch &&
      known.shardMap.epoch === newest?.mapEpoch;
    if (isSame && newest) this.#checkedAt = Math.max(this.#checkedAt, newest.at);
    if (known && (version > known.version || healthEpoch > known.healthEpoch)) this.#newerExists = true;
  }

  async #first(background: Background): Promise<EdgeSnapshot | null> {
    await this.#waitFor(() => this.#snapshot !== null, FIRST_WAIT_MS, background);
    return this.#snapshot;
  }

  async #checked(background: Background): Promise<EdgeSnapshot | null> {
    const { now } = this.#parts;
    const isChecked = () => now() - this.#checkedAt < TRUSTED_MS;
    const othersGaveUp = () => now() - this.#gaveUpAt < TRUSTED_MS;
    const ageMs = now() - Math.max(this.#checkedAt, this.#gaveUpAt);
    const leastMs = Math.max(ageMs * WAIT_SHARE_OF_AGE, CHECK_WAIT_MS_MIN);
    const limitMs = this.#roundTrip.timeoutMs(leastMs, CHECK_WAIT_MS_MAX);
    await this.#waitFor(() => isChecked() || othersGaveUp(), limitMs, background);
    if (!isChecked() && !othersGaveUp()) this.#gaveUpAt = now();
    return this.#snapshot;
  }

  async #waitFor(isDone: () => boolean, limitMs: number, background: Background): Promise<void> {
    const { now, sleep } = this.#parts;
    const deadlineAt = now() + limitMs;
    this.#waiters += 1;
    while (!isDone() && now() < deadlineAt) {
      const mine = this.#startCheck(background);
      const pollMs = Math.max(POLL_MS_MIN, Math.min(this.#waiters * POLL_MS_PER_WAITER, deadlineAt - now()));
      await (mine ? Promise.race([mine, sleep(deadlineAt - now())]) : sleep(pollMs));
    }
  }

  /** Starts a check; null if another one is under way or has just ended, or during a backoff. */
  #startCheck(background: Background): Promise<void> | null {
    const sinceMs = this.#parts.now() - this.#checkStartedAt;
    if (sinceMs < (this.#isChecking ? CHECK_EXPIRES_MS : CHECK_SPACING_MS)) return null;
    if (this.#backoff.leftMs(this.#parts.now()) > 0) return null;
    const mine = this.#check();
    background.waitUntil(mine);
    return mine;
  }

  async #check(): Promise<void> {
    const { now, directory, proofs: proofLog } = this.#parts;
    const startedAt = now();
    this.#checkStartedAt = startedAt;
    this.#waiters = 0;
    this.#isChecking = true;
    this.#newerExists = false;
    const known = this.#snapshot;
    const proofs = known && proofLog?.take(known.version, startedAt);
    try {
      const answer = await directory().snapshot({
        version: known?.version ?? -1,
        healthEpoch: known?.healthEpoch ?? -1,
        mapEpoch: known?.shardMap.epoch ?? -1,
        ...(proofs ? { proofs } : {}),
      });
      this.#backoff.succeeded();
      this.#roundTrip.measured(now() - startedAt);
      this.#snapshot = merge(this.#snapshot, answer);
      this.#checkedAt = Math.max(this.#checkedAt, startedAt);
    } catch (error) {
      // The edge goes on with the copy that it has.
      this.#refusal = refusalIn(error);
      this.#backoff.failed(now(), isOverloaded(error) ? OVERLOAD_BACKOFF : RETRY_BACKOFF);
    } finally {
      if (this.#checkStartedAt === startedAt) this.#isChecking = false;
    }
  }
}

/** Unchanged parts stay the same objects, and so does everything that was built from them. */
function merge(known: EdgeSnapshot | null, answer: SnapshotAnswer): EdgeSnapshot | null {
  // Answers may overtake each other, but versions and epochs only grow.
  const isNewerConfig = answer.config !== null && answer.version >= (known?.version ?? 0);
  const isNewerHealth = answer.health !== null && answer.healthEpoch >= (known?.healthEpoch ?? 0);
  const config = isNewerConfig ? answer.config : known?.config;
  const health = isNewerHealth ? answer.health : known?.health;
  const shardMap = answer.shardMap ?? known?.shardMap;
  if (!config || !health || !shardMap) return known;
  return {
    version: isNewerConfig ? answer.version : (known?.version ?? answer.version),
    boundSince: (isNewerConfig ? answer.boundSince : known?.boundSince) ?? 0,
    healthEpoch: isNewerHealth ? answer.healthEpoch : (known?.healthEpoch ?? answer.healthEpoch),
    config,
    health,
    shardMap:
      known && answer.shardMap && answer.shardMap.epoch < known.shardMap.epoch ? known.shardMap : shardMap,
    deployment: answer.deployment ?? known?.deployment,
  };
}

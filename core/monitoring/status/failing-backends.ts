// Finds the backends of a pool that fail or lack pages far more often than their peers, from the attempts of all isolates.
// Each isolate may see too few of them to eject a backend, and an ejection ends while the backend still fails.

import type { Config, Pool } from '../../config/schema/schema.ts';
import type { BackendTraffic } from '../../control-plane/api/telemetry.ts';
import { type Attempts, isFarWorse } from '../../load-balancing/health/far-worse.ts';
import { HASHING } from '../../strategy-traits.ts';
import type { MissingPage } from '../problems/failure-context.ts';
import { NOT_FOUND_MIN, NOT_FOUND_RATIO_MIN } from '../problems/failure-runs.ts';
import type { StatsSeen } from './status-inputs.ts';

type Counts = Attempts & Pick<BackendTraffic, 'notFoundAttempts'>;

export interface Comparison {
  readonly own: Attempts;
  readonly peers: Attempts;
  /** Epoch ms. */
  readonly since: number;
}

const NONE: Attempts = { attempts: 0, failed: 0 };
/** A backend that serves requests has recovered after this long without a failure. */
const RECOVERED_MS = 60_000;
/** A peer with more 404s may lack the same pages, and is no standard of comparison. */
const PEER_RATIO_MAX = 0.5;
const STICKY_MS_MIN = 60_000;
/** Hashing by URL gives a page to one backend only. One page that it no longer serves may have been deleted. */
const OWN_PAGES_MIN = 2;

const plus = (a: Attempts, b: Attempts, sign = 1): Attempts => ({
  attempts: a.attempts + sign * b.attempts,
  failed: a.failed + sign * b.failed,
});

const sum = (counts: readonly Attempts[]): Attempts => counts.reduce((a, b) => plus(a, b), NONE);

/** Counts 404s as failures. It leaves out failed attempts, which do not show whether the page exists. */
function pagesOf({ attempts, failed, notFoundAttempts = 0 }: Counts = NONE): Attempts {
  return { attempts: attempts - failed, failed: Math.min(notFoundAttempts, attempts - failed) };
}

const isSticky = ({ strategy, affinity }: Pool): boolean =>
  affinity.type !== 'none' || HASHING.includes(strategy.type);

interface Ten {
  readonly at: number;
  readonly byId: Map<string, Counts>;
  readonly all: Attempts;
  /** From `at` until now: the attempts of the backends that have served something in that time. */
  readonly ofServing: Attempts;
}

const hasServed = ({ attempts, failed }: Attempts): boolean => failed < attempts;

export class PoolAttempts {
  /** The newest first. */
  readonly #tens: Ten[];
  readonly #name: string;
  readonly #isSticky: boolean;
  readonly #hashes: boolean;
  /** The most failures of a URL of the pool that fails nearly always, and so on every backend. */
  readonly #ofBrokenUrl: number;

  constructor(name: string, { pools, routes }: Config, { tens = [], failing = [] }: Partial<StatsSeen>) {
    const totals = new Map<string, Attempts>();
    this.#tens = tens.toReversed().map(({ second, backends }) => {
      const byId = new Map(Object.entries((Object.hasOwn(backends, name) && backends[name]) || {}));
      for (const [id, counts] of byId) totals.set(id, plus(totals.get(id) ?? NONE, counts));
      const ofServing = sum([...totals.values()].filter(hasServed));
      return { at: 1_000 * second, byId, all: sum([...byId.values()]), ofServing };
    });
    this.#name = name;
    this.#hashes = HASHING.includes((pools[name] as Pool).strategy.type);
    this.#isSticky = isSticky(pools[name] as Pool);
    const isReached = (id: string) => {
      const { pool = '', split = [] } = routes.find((route) => route.id === id) ?? {};
      return [pool, pools[pool]?.fallbackPool, ...split.map((part) => part.pool)].includes(name);
    };
    const broken = failing.filter(
      (one) => one.url && one.failed >= 0.9 * one.requests && isReached(one.route),
    );
    this.#ofBrokenUrl = Math.max(0, ...broken.map(({ failed }) => failed));
  }

  /** True if the backend's last failure is long past, and it has served requests since. */
  hasRecovered(id: string, nowMs: number): boolean {
    let wasTried = false;
    for (const { at, byId } of this.#tens) {
      const { attempts, failed } = byId.get(id) ?? NONE;
      if (failed > 0) return wasTried && nowMs - at > RECOVERED_MS;
      wasTried ||= attempts > 0;
    }
    return true;
  }

  /** The start of the last interval in which the backend failed, or 0. */
  lastFailedAt(id: string): number {
    return this.#tens.find(({ byId }) => (byId.get(id) ?? NONE).failed > 0)?.at ?? 0;
  }

  /** True if the peers have failed a tenth of their requests since about then. */
  arePeersFailing(id: string, sinceMs: number): boolean {
    const { attempts, failed } = this.#tens
      .filter(({ at }) => at + 10_000 > sinceMs)
      .reduce((sum, { byId, all }) => plus(plus(sum, all), byId.get(id) ?? NONE, -1), NONE);
    return failed > 0.1 * attempts;
  }

  /** The longest period after `afterMs` in which the backend was far worse than its peers; null if there is none. */
  compare(id: string, afterMs: number): Comparison | null {
    let [own, peers] = [NONE, NONE];
    const periods = this.#tens.flatMap(({ at, byId, all, ofServing }) => {
      if (at <= afterMs) return [];
      const ten = byId.get(id) ?? NONE;
      [own, peers] = [plus(own, ten), plus(peers, plus(all, ten, -1))];
      // A peer that serves nothing is no standard of comparison, or two broken backends would hide each other.
      const serving = hasServed(own) ? plus(ofServing, own, -1) : ofServing;
      return ten.failed > 0 ? { own, peers: serving, since: at } : [];
    });
    // Hashing and sticky sessions send a broken URL or a refused client to one backend, which serves all others well.
    if ((this.#isSticky && own.failed < own.attempts) || 2 * this.#ofBrokenUrl > own.failed) return null;
    return periods.findLast((period) => isFarWorse(period.own, period.peers, peers.failed)) ?? null;
  }

  /** Like `compare`, for a backend that answers nearly every request with 404, as after a deploy that left it no files. */
  compareNotFound(id: string, missing: readonly MissingPage[]): Comparison | null {
    // Hashing and sticky sessions send a scanner to one backend, where it can outnumber the visitors.
    const ratioMin = this.#isSticky ? 1 : NOT_FOUND_RATIO_MIN;
    const tens = this.#tens.map(({ at, byId }) => ({ at, byId, own: pagesOf(byId.get(id)) }));
    const servedAt = tens.find(({ own }) => own.failed < ratioMin * own.attempts)?.at ?? 0;
    const streak = tens.filter(({ at, own }) => at > servedAt && own.attempts > 0);
    const own = sum(streak.map((ten) => ten.own));
    if (own.failed < NOT_FOUND_MIN) return null;
    if (this.#isSticky && streak.every(({ at }) => at - servedAt < STICKY_MS_MIN)) return null;
    const others = new Set(streak.flatMap(({ byId }) => [...byId.keys()].filter((peer) => peer !== id)));
    const all = [...others].map((peer) => ({
      peer,
      ...sum(streak.map(({ byId }) => pagesOf(byId.get(peer)))),
    }));
    const sound = all.filter(({ attempts, failed }) => failed < PEER_RATIO_MAX * attempts);
    const peers = sum(sound);
    if (!isFarWorse(own, peers, sum(all).failed)) return null;
    const soundIds = sound.map(({ peer }) => peer);
    return this.#lacksRealPages(id, soundIds, missing) ? { own, peers, since: streak.at(-1)?.at ?? 0 } : null;
  }

  /** A scanner may be all that reaches one backend of a cached site, and no backend has the pages that it asks for. */
  #lacksRealPages(id: string, soundIds: readonly string[], missing: readonly MissingPage[]): boolean {
    const prefix = `${this.#name}/`;
    const lacked = missing.filter(
      ({ missingAt }) =>
        missingAt.includes(prefix + id) && !soundIds.some((peer) => missingAt.includes(prefix + peer)),
    );
    const isOfPeer = (backend: string) => backend.startsWith(prefix) && backend !== prefix + id;
    return (
      lacked.some(({ servedBy }) => servedBy.some(isOfPeer)) ||
      (this.#hashes &&
        lacked.filter(({ servedBy }) => servedBy.includes(prefix + id)).length >= OWN_PAGES_MIN)
    );
  }
}

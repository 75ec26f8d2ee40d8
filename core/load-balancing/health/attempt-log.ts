// The latest attempts of a pool in one isolate, by which outlier detection compares a backend with its peers. Hashing and
// sticky sessions send a broken URL or a refused client to one backend only, so a repeated failure counts against the
// backend only if a peer has since served that URL and that client.
import { endpointOf } from '../../http/url/endpoint.ts';
import { hashKey } from '../../sharding/key-hash.ts';
import type { Requested } from './failed-paths.ts';
import { isFarWorse } from './far-worse.ts';

/** Hashes, so that the log retains no URLs. */
interface Keys {
  /** The path without its ids. */
  readonly path: number;
  /** The method, that path and the names in the query. */
  readonly endpoint: number;
  readonly request: number;
  readonly client: number;
}

interface Entry {
  readonly backend: string;
  readonly isFailure: boolean;
  /** Null for a success long after the last failure, which saves a working pool the hashing. */
  readonly keys: Keys | null;
}

const ENTRIES_MIN = 512;
const ENTRIES_PER_BACKEND = 16;
/** This many attempts after a failure get keys. */
const NEAR = 32;

export class AttemptLog {
  /** The oldest first. */
  #entries: Entry[] = [];
  #sinceFailure = NEAR;

  /** O(1), amortized. */
  add(
    backend: string,
    isFailure: boolean,
    requested: Requested,
    client: () => string,
    backends: number,
  ): void {
    this.#sinceFailure = isFailure ? 0 : this.#sinceFailure + 1;
    const keys = this.#sinceFailure < NEAR ? keysOf(requested, client()) : null;
    const max = Math.max(ENTRIES_MIN, ENTRIES_PER_BACKEND * backends);
    if (this.#entries.push({ backend, isFailure, keys }) <= max) return;
    // A canary with a low weight would never have enough failures in the log, so they stay while it serves nothing.
    const serving = new Set(this.#entries.flatMap((one) => (one.isFailure ? [] : one.backend)));
    const kept = this.#entries.splice(0, max / 4).filter((one) => !serving.has(one.backend));
    this.#entries.unshift(...kept.slice(-NEAR));
  }

  /** O(log). */
  forget(backend: string): void {
    this.#entries = this.#entries.filter((one) => one.backend !== backend);
  }

  /** True if, from one of its failures until now, the backend was far worse than the peers that are in use. O(log). */
  isOutlier(backend: string, failuresMin: number, isPeer: (other: string) => boolean): boolean {
    const known = new Map([[backend, true]]);
    const entries = this.#entries.filter(
      ({ backend: id }) => known.get(id) ?? known.set(id, isPeer(id)).get(id),
    );
    const peerFailures = entries.filter((one) => one.isFailure && one.backend !== backend).length;
    const own = { attempts: 0, failed: 0 };
    const peers = { ...own };
    const [served, counted] = [new Set<number>(), new Set<number>()];
    for (const { backend: id, isFailure, keys } of entries.reverse()) {
      if (id !== backend) {
        peers.attempts++;
        if (isFailure) peers.failed++;
        else if (keys !== null) served.add(keys.endpoint).add(keys.request).add(keys.client);
      } else if (!isFailure || keys === null) {
        own.attempts++;
      } else {
        const { path, endpoint, request, client } = keys;
        const causes = [served.has(endpoint) ? request : path, client].filter((key) => !served.has(key));
        if (causes.some((key) => counted.has(key))) continue;
        for (const key of causes) counted.add(key);
        own.attempts++;
        if (++own.failed >= failuresMin && isFarWorse(own, peers, peerFailures)) return true;
      }
    }
    return false;
  }

  /**
   * True if the latest attempt has failed for a URL or path that another backend has just failed too, and none has served.
   * With `needsSuccess`, the pool must also have served something else in between. O(1).
   */
  isBrokenUrl(needsSuccess: boolean): boolean {
    const recent = this.#entries.slice(-NEAR);
    const last = recent.at(-1);
    return (['request', 'path'] as const).some((key) => {
      const alike = recent.filter(({ keys }) => keys !== null && keys[key] === last?.keys?.[key]);
      const since = recent.slice(recent.indexOf(alike[0] as Entry));
      return (
        alike.every(({ isFailure }) => isFailure) &&
        alike.some(({ backend }) => backend !== last?.backend) &&
        (!needsSuccess || since.some(({ isFailure }) => !isFailure))
      );
    });
  }
}

function keysOf({ method, target }: Requested, client: string): Keys {
  const path = endpointOf(target.path);
  const names = target.canonicalUrl.replace(/^[^?]*|=[^&]*/g, '');
  return {
    path: hashKey(path),
    endpoint: hashKey(`${method} ${path}${names}`),
    request: hashKey(`${method} ${target.canonicalUrl}`),
    client: hashKey(client),
  };
}

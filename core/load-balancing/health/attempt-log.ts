// The latest attempts of a pool, as evidence for an ejection (judge-backend.ts). They are plain data with hashes in place
// of URLs and clients, so they can be collected from several isolates.
import { isSafe } from '../../http/methods.ts';
import { endpointOf } from '../../http/url/endpoint.ts';
import type { Target } from '../../http/url/target.ts';
import { hashKey } from '../../ring/key-hash.ts';
import { type Place, placeOf } from './site-parts.ts';

export interface Requested {
  readonly method: string;
  readonly target: Pick<Target, 'path' | 'canonicalUrl'>;
  readonly client: string;
  /** The sticky session or hash key that ties the request to a backend; '' if there is none. */
  readonly pin: string;
}

export interface AttemptKeys extends Place {
  /** The path without its ids, so that varying those adds no evidence. */
  readonly path: number;
  /** The method, that path and the names in the query. */
  readonly endpoint: number;
  /** The method and the whole URL, because "/" may work where "/?s=x" fails. */
  readonly request: number;
  readonly client: number;
  readonly pin: number | null;
  readonly isSafe: boolean;
}

export interface LoggedAttempt {
  readonly backend: string;
  readonly result: 'served' | 'failed';
  /** Epoch ms. */
  readonly at: number;
  /** Null for most successes long after the last failure, which saves a working pool the hashing. */
  readonly keys: AttemptKeys | null;
}

/** The endpoints of the pool's latest successes, and its first clients and pins. No flood of failures displaces them. */
export type Served = Readonly<Record<'endpoint' | 'client' | 'pin', readonly number[]>>;

/** Failures on this many paths are the backend's. */
export const MANY_PATHS = 5;
/** This many attempts get keys after a failure, and at the start. */
export const NEAR = 32;
/** Of the others, every nth gets keys. It is a prime, so that it does not keep step with a rotation. */
const SAMPLE_EVERY = 17;
const ENTRIES_MIN = 512;
const ENTRIES_PER_BACKEND = 16;

export const isSuccess = ({ result }: LoggedAttempt): boolean => result === 'served';

export class AttemptLog {
  #entries: LoggedAttempt[] = [];
  readonly #served: Record<keyof Served, number[]> = { endpoint: [], client: [], pin: [] };
  #sinceFailure = 0;

  /** The oldest first. */
  get attempts(): readonly LoggedAttempt[] {
    return this.#entries;
  }

  get served(): Served {
    return this.#served;
  }

  /** O(1), amortized. */
  add(
    backend: string,
    result: LoggedAttempt['result'],
    at: number,
    describe: () => Requested,
    backends: number,
  ): void {
    const since = result === 'failed' ? 0 : this.#sinceFailure + 1;
    this.#sinceFailure = since;
    const keys = since < NEAR || since % SAMPLE_EVERY === 0 ? keysOf(describe()) : null;
    if (keys !== null && since > 0) this.#addServed(keys);
    const max = Math.max(ENTRIES_MIN, ENTRIES_PER_BACKEND * backends);
    if (this.#entries.push({ backend, result, at, keys }) <= max) return;
    // A canary with a low weight would never have enough failures in the log, so they stay while it serves nothing.
    const serving = new Set(this.#entries.filter(isSuccess).map((one) => one.backend));
    const kept = this.#entries.splice(0, max / 4).filter((one) => !serving.has(one.backend));
    this.#entries.unshift(...kept.slice(-NEAR));
  }

  /** O(log). */
  forget(isMeant: (backend: string) => boolean): void {
    this.#entries = this.#entries.filter(({ backend }) => !isMeant(backend));
  }

  #addServed(keys: AttemptKeys): void {
    if (this.#served.endpoint.push(keys.endpoint) > NEAR) this.#served.endpoint.shift();
    for (const name of ['client', 'pin'] as const) {
      const [known, value] = [this.#served[name], keys[name]];
      if (value !== null && known.length < MANY_PATHS && !known.includes(value)) known.push(value);
    }
  }
}

export function keysOf({ method, target, client, pin }: Requested): AttemptKeys {
  const path = endpointOf(target.path);
  const names = target.canonicalUrl.replace(/^[^?]*|=[^&]*/g, '');
  return {
    path: hashKey(path),
    ...placeOf(path),
    endpoint: hashKey(`${method} ${path}${names}`),
    request: hashKey(`${method} ${target.canonicalUrl}`),
    client: hashKey(client),
    pin: pin === '' ? null : hashKey(pin),
    isSafe: isSafe(method),
  };
}

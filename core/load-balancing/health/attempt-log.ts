// The latest attempts of a pool, as evidence for an ejection (judge-backend.ts). They are plain data with hashes in place
// of URLs and clients, so they can be collected from several isolates.
import { endpointOf } from '../../http/url/endpoint.ts';
import type { Target } from '../../http/url/target.ts';
import { hashKey } from '../../ring/key-hash.ts';

export interface Requested {
  readonly method: string;
  readonly target: Pick<Target, 'path' | 'canonicalUrl'>;
  readonly client: string;
  /** The sticky session or hash key that ties the request to a backend; '' if there is none. */
  readonly pin: string;
}

export interface AttemptKeys {
  /** The path without its ids, so that varying those adds no evidence. */
  readonly path: number;
  /** The method, that path and the names in the query. */
  readonly endpoint: number;
  /** The method and the whole URL, because "/" may work where "/?s=x" fails. */
  readonly request: number;
  readonly client: number;
  readonly pin: number | null;
}

/** How an attempt has taken part in a trial (trial.ts). */
export interface TrialPart {
  /** The backend on trial. The attempt was made there, or on a peer. */
  readonly trialOf?: string | undefined;
  /** A peer has responded with a redirect or a 4xx, as it does if it does not know the session. That proves nothing. */
  readonly isMoot?: boolean | undefined;
}

export interface LoggedAttempt extends TrialPart {
  readonly backend: string;
  readonly result: 'served' | 'failed';
  /** Epoch ms. */
  readonly at: number;
  /** Null for successes long after the last failure, which saves a working pool the hashing. */
  readonly keys: AttemptKeys | null;
}

/** This many attempts get keys after a failure, and at the start. */
const NEAR = 32;
const ENTRIES_MIN = 512;
const ENTRIES_PER_BACKEND = 16;

export const NO_TRIAL: TrialPart = {};

export const isSuccess = ({ result }: LoggedAttempt): boolean => result === 'served';

export class AttemptLog {
  #entries: LoggedAttempt[] = [];
  #sinceFailure = 0;

  /** The oldest first. */
  get attempts(): readonly LoggedAttempt[] {
    return this.#entries;
  }

  /** O(1), amortized. */
  add(
    backend: string,
    result: LoggedAttempt['result'],
    at: number,
    describe: () => Requested,
    backends: number,
    { trialOf, isMoot }: TrialPart = NO_TRIAL,
  ): void {
    const since = result === 'failed' ? 0 : this.#sinceFailure + 1;
    this.#sinceFailure = since;
    const keys = since < NEAR || trialOf !== undefined ? keysOf(describe()) : null;
    const max = Math.max(ENTRIES_MIN, ENTRIES_PER_BACKEND * backends);
    if (this.#entries.push({ backend, result, at, keys, trialOf, isMoot }) <= max) return;
    // A canary with a low weight would never have enough failures in the log, so they stay while it serves nothing.
    const serving = new Set(this.#entries.filter(isSuccess).map((one) => one.backend));
    const kept = this.#entries.splice(0, max / 4).filter((one) => !serving.has(one.backend));
    this.#entries.unshift(...kept.slice(-NEAR));
  }

  /** O(log). */
  forget(isMeant: (backend: string) => boolean): void {
    this.#entries = this.#entries.filter(
      ({ backend, trialOf = backend }) => !isMeant(backend) && !isMeant(trialOf),
    );
  }
}

export function keysOf({ method, target, client, pin }: Requested): AttemptKeys {
  const path = endpointOf(target.path);
  const names = target.canonicalUrl.replace(/^[^?]*|=[^&]*/g, '');
  return {
    path: hashKey(path),
    endpoint: hashKey(`${method} ${path}${names}`),
    request: hashKey(`${method} ${target.canonicalUrl}`),
    client: hashKey(client),
    pin: pin === '' ? null : hashKey(pin),
  };
}

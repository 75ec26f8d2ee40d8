// Distinguishes a failing backend from a few broken URLs, so that outlier detection does not eject a healthy backend.
// The backend is at fault if its failures span many paths, or if another backend has since served a request that it
// failed. Paths are counted without their ids and query, so that varying those adds no evidence. Requests are compared
// by method and whole URL, because "/" may work where "/?s=x" fails.

import { endpointOf } from '../../http/url/endpoint.ts';
import type { Target } from '../../http/url/target.ts';
import { keepOnly } from '../keep-only.ts';

/** Failures on this many paths are the backend's. */
const MANY_PATHS = 5;
/** The most requests remembered for a backend, and for a whole pool. The oldest are dropped. */
const REQUESTS_MAX = 64;

/** The failures that a rule counts: those since the last success, or those of the current interval. */
type Span = 'streak' | 'interval';

export interface Requested {
  readonly method: string;
  readonly target: Pick<Target, 'path' | 'canonicalUrl'>;
}

interface Failures {
  /** At most `MANY_PATHS`. */
  readonly paths: Set<string>;
  readonly requests: Set<string>;
}

export class FailedPaths {
  /** By backend. */
  readonly #failures = { streak: new Map<string, Failures>(), interval: new Map<string, Failures>() };
  /** For requests that have failed: the backend that last served one, unless it has failed it since. */
  readonly #servedBy = new Map<string, string | null>();

  /** O(length). */
  recordFailure(backend: string, requested: Requested): void {
    const request = nameOf(requested);
    for (const byBackend of Object.values(this.#failures)) {
      const failures = byBackend.get(backend) ?? { paths: new Set(), requests: new Set() };
      byBackend.set(backend, failures);
      if (failures.paths.size < MANY_PATHS) failures.paths.add(endpointOf(requested.target.path));
      trim(failures.requests.add(request));
    }
    if ((this.#servedBy.get(request) ?? backend) === backend) trim(this.#servedBy.set(request, null));
  }

  /** O(length). */
  recordSuccess(backend: string, requested: Requested): void {
    this.#failures.streak.delete(backend);
    if (this.#servedBy.size === 0) return;
    const request = nameOf(requested);
    if (this.#servedBy.has(request)) this.#servedBy.set(request, backend);
  }

  /** `isInUse` returns whether another backend could take the requests. O(1). */
  isBackendAtFault(backend: string, span: Span, isInUse: (other: string) => boolean): boolean {
    const failures = this.#failures[span].get(backend);
    if (failures === undefined) return false;
    const isServedElsewhere = (request: string): boolean => {
      const other = this.#servedBy.get(request) ?? backend;
      return other !== backend && isInUse(other);
    };
    return failures.paths.size >= MANY_PATHS || [...failures.requests].some(isServedElsewhere);
  }

  beginInterval(): void {
    this.#failures.interval.clear();
  }

  clearBackend(backend: string): void {
    this.#failures.streak.delete(backend);
    this.#failures.interval.delete(backend);
  }

  /** Deletes the records of backends that are not in the list. O(n). */
  keepOnly(backends: readonly string[]): void {
    keepOnly(backends, this.#failures.streak, this.#failures.interval);
  }
}

const nameOf = ({ method, target }: Requested): string => `${method} ${target.canonicalUrl}`;

function trim(requests: Set<string> | Map<string, unknown>): void {
  if (requests.size > REQUESTS_MAX) requests.delete(requests.keys().next().value ?? '');
}

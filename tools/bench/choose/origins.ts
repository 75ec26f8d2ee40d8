// The backends of one run, for the simulation and for the mock origins alike. Each works on several requests at once
// and queues the others in the order of arrival, so the end of a request is known when it arrives.
import type { Backend } from '../../../core/config/schema/schema.ts';
import { PriorityHeap } from '../support/priority-heap.ts';
import { type Model, type Scenario, type Server, serversIn, shedsLoad } from './model.ts';
import { durationOfWork } from './service-time.ts';
import type { Trace } from './trace.ts';

/** A backend that sheds load lets so many requests wait, as docs/reference/load-balancing.md advises. */
export const WAITING_MAX = 2;
/** A repeated request gets the work of another one, this far on in the trace. */
const OTHER_WORK = 7_919;

class Origin {
  readonly #concurrency: number;
  readonly #durationOf: (work: number) => number;
  /** When each of its workers is free again. */
  readonly #freeAt = new PriorityHeap();
  /** When the latest requests begin; null if it never sheds load. */
  readonly #starts: number[] | null;
  #workers = 0;

  constructor(server: Server, sheds: boolean) {
    this.#concurrency = server.concurrency;
    this.#durationOf = durationOfWork(server);
    this.#starts = sheds ? new Array(WAITING_MAX).fill(Number.NEGATIVE_INFINITY) : null;
  }

  take(work: number, nowMs: number): number | 'refused' {
    if ((this.#starts?.[0] ?? nowMs) > nowMs) return 'refused';
    const isNewWorker = this.#workers < this.#concurrency && this.#freeAt.lowestPriority > nowMs;
    const worker = (isNewWorker ? null : this.#freeAt.shift()) ?? { item: this.#workers++, priority: nowMs };
    const startsAt = Math.max(nowMs, worker.priority);
    this.#starts?.shift();
    this.#starts?.push(startsAt);
    const endsAt = startsAt + this.#durationOf(work);
    this.#freeAt.set(worker.item, endsAt);
    return endsAt;
  }
}

export class Origins {
  /** How many attempts each backend has accepted, without those of the warm-up. */
  readonly served: number[];
  readonly #origins: readonly (Origin | null)[];
  readonly #trace: Trace;
  readonly #repeats: Uint8Array;

  constructor(model: Model, scenario: Scenario, trace: Trace) {
    const { pool } = model;
    this.#origins = serversIn(model, scenario).map(
      (server, index) => server && new Origin(server, shedsLoad(pool, pool.backends[index] as Backend)),
    );
    this.served = this.#origins.map(() => 0);
    this.#trace = trace;
    this.#repeats = new Uint8Array(trace.work.length);
  }

  /** Gives a backend the request with this number in the trace. Returns when it will respond. */
  take(backend: number, request: number, nowMs: number): number | 'refused' | 'dead' {
    const { work, warmUp } = this.#trace;
    const repeats = this.#repeats[request] as number;
    const own = work[(request + repeats * OTHER_WORK) % work.length] as number;
    const end = this.#origins[backend]?.take(own, nowMs) ?? 'dead';
    if (typeof end !== 'number') return end;
    this.#repeats[request] = repeats + 1;
    if (request >= warmUp) this.served[backend] = (this.served[backend] as number) + 1;
    return end;
  }
}

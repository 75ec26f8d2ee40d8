// Admission control for a self-hosted server. New connections go to the workerd processes that have room. While none
// has, the supervisor takes them and refuses them. Open connections are not affected.
import { setTimeout as sleep } from 'node:timers/promises';
import { Backlog } from '../../../core/support/overload/backlog.ts';
import { ConnectionBudget, type Shortage } from '../../../core/support/overload/connection-budget.ts';
import { sentenceOf } from '../../support/start-error.ts';
import type { Listener } from '../../workerd/edge-processes.ts';
import { descriptorCount, descriptorLimit, memoryLimit, memoryOf } from '../../workerd/process-table.ts';
import type { ListeningProcess, ServedEdge } from '../../workerd/serve-edge.ts';
import { forEachConnection, queueLengthOf } from '../../workerd/socket-calls.ts';
import { Diversion } from './diversion.ts';
import { type Events, RefusalReports } from './refusal-reports.ts';
import { Refusals } from './refusals.ts';

export interface AdmissionOptions {
  readonly edge: Pick<ServedEdge, 'listening' | 'processes' | 'prefix' | 'admin'>;
  readonly events: Events;
  /** What the readiness probe says while connections are refused. */
  readonly isReady: () => boolean;
  readonly ping: (process: ListeningProcess) => Promise<unknown>;
  readonly notify: (line: string) => void;
}

type Measured = ListeningProcess & {
  readonly budget: ConnectionBudget;
  readonly backlog: Backlog;
  readonly shortage: Shortage | null;
};

const CHECK_MS_MAX = 100;
const SURGE_CHECK_MS = 20;
/** Before Linux 6.2, a check lists all descriptors. The pause after it is this many times its duration, up to the maximum. */
const PAUSE_FACTOR = 4;
/** A process that seems full may only have opened sockets to its backends, so it gets the next census sooner. */
const CENSUS_PAUSE_MS = { min: 10, max: 1_000 };
const REFUSED_CONNECTIONS_MAX = 2_048;
const WARNING_INTERVAL_MS = 60_000;

const isHttp = ({ protocol }: Listener): boolean => protocol === 'http';

const sum = (numbers: readonly number[]): number => numbers.reduce((all, one) => all + one, 0);

export class Admission {
  readonly #options: AdmissionOptions;
  readonly #limits = { descriptors: descriptorLimit(), memoryBytes: memoryLimit() };
  readonly #reports: RefusalReports;
  readonly #refusals: Refusals;
  /** By address. */
  readonly #diversions = new Map<string, Diversion>();
  #processes: readonly Measured[] = [];
  #census = { endedAt: 0, ms: 0 };
  #nextWarningAt = 0;
  #isStopped = false;

  constructor(options: AdmissionOptions) {
    const { edge, isReady, events } = options;
    this.#options = options;
    this.#reports = new RefusalReports(events);
    this.#refusals = new Refusals({
      prefix: edge.prefix,
      ...edge.admin,
      socketPath: () => this.#leastLoaded()?.ownSocket ?? null,
      isReady,
      connectionsMax: Math.min(REFUSED_CONNECTIONS_MAX, this.#limits.descriptors / 2),
      onRefusal: () => this.#reports.count(),
    });
  }

  /** Runs until `stop`. The system must be able to divert connections (`whyNoDiversion`). */
  async run(): Promise<void> {
    while (!this.#isStopped) {
      const startedAt = performance.now();
      this.#measure();
      const pauseMsMin = PAUSE_FACTOR * (performance.now() - startedAt);
      this.#divert();
      void this.#takeCensus();
      const checkInMs = Math.min(
        ...this.#processes.map(({ budget, backlog }) =>
          Math.min(budget.checkInMs, backlog.isInSurge(startedAt) ? SURGE_CHECK_MS : CHECK_MS_MAX),
        ),
      );
      await sleep(Math.min(CHECK_MS_MAX, Math.max(pauseMsMin, checkInMs)), undefined, { ref: false });
    }
  }

  /** For a drain, in which the ports must close or serve a successor. */
  stop(): void {
    this.#isStopped = true;
    for (const diversion of this.#diversions.values()) diversion.end();
  }

  #measure(): void {
    const { edge, ping } = this.#options;
    this.#processes = edge.listening().map((one) => {
      const { budget, backlog } = this.#processes.find(({ pid }) => pid === one.pid) ?? {
        budget: new ConnectionBudget({
          ...this.#limits,
          processes: edge.processes.length,
          serving: this.#serving,
        }),
        backlog: new Backlog(),
      };
      budget.record(
        descriptorCount(one.pid),
        sum(one.listeners.map(({ socket }) => queueLengthOf(socket.fd))),
      );
      const nowMs = performance.now();
      if (budget.isCrowded && one.listeners.some(isHttp) && backlog.beginPing(nowMs, budget.descriptors))
        void ping(one).then(() => backlog.endPing(performance.now()));
      const shortage = budget.shortage ?? (backlog.isTooLong(nowMs, budget.connections) ? 'backlog' : null);
      return { ...one, budget, backlog, shortage };
    });
  }

  /** The kernel counts by port. Its processes are taken to share those connections as they do the descriptors. */
  async #takeCensus(): Promise<void> {
    const nowMs = performance.now();
    const { min, max } = CENSUS_PAUSE_MS;
    const isAnyFull = this.#processes.some(({ shortage }) => shortage !== null);
    const pauseMs = isAnyFull ? Math.min(max, Math.max(min, PAUSE_FACTOR * this.#census.ms)) : max;
    if (nowMs < this.#census.endedAt + pauseMs || !this.#processes.some(({ budget }) => budget.isCrowded))
      return;
    this.#census.endedAt = Number.POSITIVE_INFINITY;
    const usedBytes = sum([process, ...this.#processes].map(({ pid }) => memoryOf(pid)));
    const counted = this.#processes.map(({ budget, backlog, listeners }) => ({
      budget,
      backlog,
      ports: listeners.map(({ socket }) => socket.port),
      census: { nowMs, usedBytes, descriptors: budget.descriptors, accepted: 0 },
    }));
    for (const port of new Set(counted.flatMap(({ ports }) => ports))) {
      let count = 0;
      const isTold = await forEachConnection(port, ['open', 'closed-by-peer'], () => count++);
      const sharing = counted.flatMap(({ ports, census }) => (ports.includes(port) ? census : []));
      const perDescriptor = isTold ? count / (sum(sharing.map(({ descriptors }) => descriptors)) || 1) : 1;
      for (const census of sharing) census.accepted += perDescriptor * census.descriptors;
    }
    for (const { budget, backlog, census } of counted) {
      budget.recordCensus(census);
      backlog.record({
        ...census,
        connections: budget.connections,
        refused: this.#reports.total / this.#serving,
      });
    }
    this.#census = { endedAt: performance.now(), ms: performance.now() - nowMs };
  }

  #divert(): void {
    const listeners = this.#processes.flatMap(({ number, listeners, shortage }) => {
      const cause = shortage && { name: `process-${number}`, shortage };
      // Key-value watches can fill a process that has only the objects. Visitors are still served, so it is only reported.
      if (cause && !listeners.some(isHttp)) this.#reports.warn(cause);
      // A backlog of pages is no reason to keep Redis clients out.
      return listeners.map((one) => ({
        ...one,
        cause: shortage === 'backlog' && !isHttp(one) ? null : cause,
      }));
    });
    const byAddress = Map.groupBy(listeners, ({ socket }) => `${socket.host} port ${socket.port}`);
    for (const [address, diversion] of this.#diversions) if (!byAddress.has(address)) diversion.end();
    for (const [address, all] of byAddress) {
      const [first] = all;
      if (first === undefined) continue;
      // A stand-in accepts on the socket of the first process, which is then listed twice.
      const sockets = [...new Map(all.map(({ socket }) => [socket.inode, socket])).values()];
      const withRoom = sockets.filter(
        ({ inode }) => !all.some(({ socket, cause }) => cause && socket.inode === inode),
      );
      if (withRoom.length === 0) this.#reports.cause = first.cause ?? this.#reports.cause;
      const take = () => new Diversion((connection) => this.#refusals.take(connection, first.protocol));
      try {
        this.#diversions.getOrInsertComputed(address, take).update(sockets, withRoom);
      } catch (error) {
        if (performance.now() < this.#nextWarningAt) continue;
        this.#nextWarningAt = performance.now() + WARNING_INTERVAL_MS;
        this.#options.notify(`warning: cannot refuse the connections to ${address}: ${sentenceOf(error)}`);
      }
    }
  }

  get #serving(): number {
    return this.#options.edge.processes.filter(({ first }) => first.ports.length > 0).length;
  }

  #leastLoaded(): Measured | undefined {
    return this.#processes
      .filter(({ listeners }) => listeners.some(isHttp))
      .toSorted((a, b) => a.budget.descriptors - b.budget.descriptors)[0];
  }
}

// Admission control for a self-hosted server. While a workerd process is full, the supervisor takes the new connections
// to its ports and refuses them. Open connections are not affected.
import { setTimeout as sleep } from 'node:timers/promises';
import { sentenceOf } from '../../support/start-error.ts';
import { countConnections } from '../../workerd/count-connections.ts';
import type { Listener } from '../../workerd/edge-processes.ts';
import { descriptorLimit } from '../../workerd/process-table.ts';
import type { ListeningProcess, ServedEdge } from '../../workerd/serve-edge.ts';
import { Diversion, prepareDiversion } from './diversion.ts';
import { isAdmissionAvailable } from './is-available.ts';
import { ProcessLoad } from './process-load.ts';
import { type Events, RefusalReports } from './refusal-reports.ts';
import { Refusals } from './refusals.ts';

export interface AdmissionOptions {
  readonly edge: Pick<ServedEdge, 'listening' | 'processes' | 'prefix' | 'admin'>;
  readonly events: Events;
  /** What the readiness probe says during an overload. */
  readonly isReady: () => boolean;
  readonly ping: (process: ListeningProcess) => Promise<unknown>;
  readonly notify: (line: string) => void;
}

type Measured = ListeningProcess & { readonly load: ProcessLoad };

const CHECK_MS_MAX = 100;
/** Before Linux 6.2, a check lists all descriptors. The pause after it is this many times its duration, up to the maximum. */
const PAUSE_FACTOR = 4;
const CENSUS_PAUSE_MS = 10;
/** After one that has failed. Without any, all descriptors count as those of clients, and there is no rule on the backlog. */
const CENSUS_RETRY_MS = 1_000;
const REFUSED_CONNECTIONS_MAX = 2_048;

const addressOf = ({ socket }: Listener): string => `${socket.host} port ${socket.port}`;

const isHttp = ({ protocol }: Listener): boolean => protocol === 'http';

export class Admission {
  readonly #options: AdmissionOptions;
  readonly #limit = descriptorLimit();
  readonly #reports: RefusalReports;
  readonly #refusals: Refusals;
  /** By address. Null if it could not be opened, which is tried again at the next overload. */
  readonly #diversions = new Map<string, Diversion | null>();
  #processes: readonly Measured[] = [];
  #nextCensusAt = 0;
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
      connectionsMax: Math.min(REFUSED_CONNECTIONS_MAX, this.#limit / 2),
      onRefusal: () => this.#reports.count(),
    });
  }

  /** Runs until `stop`. On a system that lacks the means, it does nothing. */
  async run(): Promise<void> {
    if (!(await isAdmissionAvailable())) return;
    while (!this.#isStopped) {
      this.#findProcesses();
      const startedAt = performance.now();
      const full = this.#findFull();
      const pauseMsMin = PAUSE_FACTOR * (performance.now() - startedAt);
      await this.#divert(full);
      void this.#takeCensus();
      const checkInMs = Math.min(...this.#processes.map(({ load }) => load.checkInMs));
      await sleep(Math.min(CHECK_MS_MAX, Math.max(pauseMsMin, checkInMs)), undefined, { ref: false });
    }
    await this.#divert([]);
  }

  /** For a drain, in which the ports must close or serve a successor. */
  stop(): void {
    this.#isStopped = true;
  }

  #findProcesses(): void {
    const { edge, ping } = this.#options;
    this.#processes = edge.listening().map((one) => ({
      ...one,
      load:
        this.#processes.find(({ pid }) => pid === one.pid)?.load ??
        new ProcessLoad(one.pid, () => ping(one), this.#limit),
    }));
    for (const { socket } of this.#processes.flatMap(({ listeners }) => listeners))
      prepareDiversion(socket, edge.processes.length);
  }

  /** Returns the listeners whose addresses must be diverted. */
  #findFull(): Listener[] {
    return this.#processes.flatMap(({ number, listeners, load }) => {
      const shortage = load.check(listeners.map(({ socket }) => socket));
      if (shortage === null) return [];
      const cause = { name: `process-${number}`, shortage };
      // Key-value watches can fill a process that has only the objects. Visitors are still served, so it is only reported.
      if (!listeners.some(isHttp) && shortage === 'descriptors') this.#reports.warn(cause);
      // A long backlog is no reason to keep Redis clients out.
      const diverted = shortage === 'descriptors' ? listeners : listeners.filter(isHttp);
      if (diverted.length > 0) this.#reports.cause = cause;
      return diverted;
    });
  }

  async #divert(full: readonly Listener[]): Promise<void> {
    const { edge, notify } = this.#options;
    for (const listener of full) {
      const { socket, protocol } = listener;
      if (!socket.isOpen || this.#diversions.has(addressOf(listener))) continue;
      const address = addressOf(listener);
      const diversion = await Diversion.open(socket, edge.processes.length, (connection) =>
        this.#refusals.take(connection, protocol),
      ).catch((error: unknown) => {
        notify(`warning: cannot refuse the connections to ${address}: ${sentenceOf(error)}`);
        return null;
      });
      this.#diversions.set(address, diversion);
    }
    const wanted = full.map(addressOf);
    for (const [address, diversion] of this.#diversions) {
      if (wanted.includes(address)) continue;
      this.#diversions.delete(address);
      // workerd gets connections again at once, so the checks must go on.
      void diversion?.close();
    }
  }

  /** The kernel spreads the connections to a port evenly, so each of its processes is taken to have an equal share. */
  async #takeCensus(): Promise<void> {
    const startedAt = performance.now();
    if (startedAt < this.#nextCensusAt || !this.#processes.some(({ load }) => load.needsCensus)) return;
    this.#nextCensusAt = Number.POSITIVE_INFINITY;
    const processes = this.#processes.map(({ listeners, load }) => ({
      ports: [...new Set(listeners.map(({ socket }) => socket.port))],
      inodes: listeners.map(({ socket }) => socket.inode),
      record: load.beginCensus(),
    }));
    const allPorts = processes.flatMap(({ ports }) => ports);
    const counts = await countConnections(allPorts);
    // While connections come in, a late census risks a crash. While they are refused, workerd needs the CPU more.
    const pauseMs =
      this.#diversions.size > 0 ? PAUSE_FACTOR * (performance.now() - startedAt) : CENSUS_PAUSE_MS;
    this.#nextCensusAt = performance.now() + (counts ? Math.min(pauseMs, CENSUS_RETRY_MS) : CENSUS_RETRY_MS);
    if (counts === null) return;
    const shareOf = (port: number) =>
      (counts.accepted[port] ?? 0) / allPorts.filter((one) => one === port).length;
    for (const { ports, inodes, record } of processes) {
      record(
        ports.reduce((sum, port) => sum + shareOf(port), 0),
        inodes.reduce((sum, inode) => sum + (counts.queued[inode] ?? 0), 0),
      );
    }
  }

  #leastLoaded(): Measured | undefined {
    return this.#processes
      .filter(({ listeners }) => listeners.some(isHttp))
      .toSorted((a, b) => a.load.descriptors - b.load.descriptors)[0];
  }
}

// Delivers the supervisor's events to the edge. They happen when the edge is least able to store them, so they are
// retried until it has.
import { setTimeout as sleep } from 'node:timers/promises';
import { HOST_EVENTS_MAX, type HostEvent } from '../core/status/host-events.ts';
import type { Control, ServedProcess } from './serve-edge.ts';

const RETRY_MS = 1_000;
const SUBJECT_MAX = 512;
const DETAIL_TEXT_MAX = 1_000;

interface Target {
  readonly control: Control;
  readonly processes: readonly Pick<ServedProcess, 'ownSocket'>[];
}

export class EventPoster {
  readonly #target: Target;
  readonly #pause: () => Promise<void>;
  #unconfirmed: HostEvent[] = [];
  /** By subject. Repeated while the disk is full, because edges hold this state only in memory. */
  readonly #fullDisks = new Map<string, HostEvent>();
  #isDelivering = false;

  constructor(target: Target, pause = (): Promise<void> => sleep(RETRY_MS, undefined, { ref: false })) {
    this.#target = target;
    this.#pause = pause;
  }

  post(type: HostEvent['type'], subject: string, detail: HostEvent['detail'] = {}): void {
    if (type === 'disk-full' && this.#fullDisks.has(subject)) return;
    const event = { at: Date.now(), type, subject: subject.slice(-SUBJECT_MAX), detail: truncated(detail) };
    if (type === 'disk-full') this.#fullDisks.set(subject, event);
    if (type === 'disk-recovered') this.#fullDisks.delete(subject);
    this.#unconfirmed = [...this.#unconfirmed, event].slice(this.#fullDisks.size - HOST_EVENTS_MAX);
    if (!this.#isDelivering) void this.#deliver();
  }

  async #deliver(): Promise<void> {
    this.#isDelivering = true;
    while (this.#unconfirmed.length + this.#fullDisks.size > 0) {
      const events = new Set([...this.#unconfirmed, ...this.#fullDisks.values()]);
      if (await this.#send([...events])) {
        this.#unconfirmed = this.#unconfirmed.filter((event) => !events.has(event));
      }
      await this.#pause();
    }
    this.#isDelivering = false;
  }

  /** Always to the first process, so that only one sends the alert for a full disk. */
  async #send(events: readonly HostEvent[]): Promise<boolean> {
    const { control, processes } = this.#target;
    const socketPath = processes[0]?.ownSocket;
    const call = { method: 'POST', body: JSON.stringify({ events }), ...(socketPath ? { socketPath } : {}) };
    const answer = await control('/v1/events', call).catch(() => null);
    return answer?.status === 204;
  }
}

function truncated(detail: HostEvent['detail']): HostEvent['detail'] {
  return Object.fromEntries(
    Object.entries(detail).map(([name, value]) => [
      name,
      typeof value === 'string' ? value.slice(0, DETAIL_TEXT_MAX) : value,
    ]),
  );
}

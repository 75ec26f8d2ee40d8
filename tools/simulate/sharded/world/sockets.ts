// WebSockets between an edge and a replica. They deliver in order, and outlast the replica's hibernation.
import type { Connection } from '../../engine/instance.ts';
import { playingNow } from '../platform/globals.ts';
import type { Actor, Platform } from '../platform/platform.ts';

type Listener = (event: { readonly data: string }) => void;

/** What the replica's object does with its end. */
export interface Holder {
  message(end: ReplicaEnd, text: string): void;
  closed(end: ReplicaEnd): void;
  drop(end: ReplicaEnd): void;
}

class Line {
  readonly #platform: Platform;
  #arrivesAt = 0;

  constructor(platform: Platform) {
    this.#platform = platform;
  }

  deliver(arrive: () => void): void {
    const { scheduler, chance } = this.#platform;
    this.#arrivesAt = Math.max(this.#arrivesAt + 0.01, scheduler.now + chance.between(1, 20));
    scheduler.after(this.#arrivesAt - scheduler.now, arrive);
  }
}

export class EdgeEnd {
  readonly other: ReplicaEnd;
  readonly #platform: Platform;
  readonly #line: Line;
  readonly #listeners = new Map<string, Listener>();
  #edge: Actor | null = null;
  #isClosed = false;

  constructor(platform: Platform) {
    this.#platform = platform;
    this.#line = new Line(platform);
    this.other = new ReplicaEnd(platform, this);
  }

  accept(): void {
    this.#edge = this.#platform.current;
    this.#edge.open.add(() => this.close());
    if (this.#isClosed) this.#platform.scheduler.after(1, () => this.receive('close'));
  }

  addEventListener(type: string, listener: Listener): void {
    this.#listeners.set(type, listener);
  }

  send(text: string): void {
    this.#line.deliver(() => this.other.receive(text));
  }

  close(): void {
    this.#line.deliver(() => this.other.receive(null));
  }

  receive(type: 'message' | 'close', data = ''): void {
    this.#isClosed ||= type === 'close';
    if (this.#edge !== null) this.#platform.after(this.#edge, 0, () => this.#listeners.get(type)?.({ data }));
  }
}

export class ReplicaEnd implements Connection {
  holder: Holder | null = null;
  readonly #platform: Platform;
  readonly #line: Line;
  readonly #other: EdgeEnd;
  #attachment: unknown = null;

  constructor(platform: Platform, other: EdgeEnd) {
    this.#platform = platform;
    this.#line = new Line(platform);
    this.#other = other;
  }

  serializeAttachment(value: unknown): void {
    this.#attachment = value;
  }

  deserializeAttachment(): unknown {
    return this.#attachment;
  }

  send(text: string): void {
    if (this.holder === null) throw new Error('The WebSocket is closed');
    this.#platform.print(() => `${this.#platform.current.name} sends a watcher ${text}`);
    this.#platform.current.behindGate(() => this.#line.deliver(() => this.#other.receive('message', text)));
  }

  close(): void {
    if (this.holder === null) return;
    this.holder.drop(this);
    this.holder = null;
    this.#line.deliver(() => this.#other.receive('close'));
  }

  /** null: the edge has closed it. */
  receive(text: string | null): void {
    if (text === null) this.holder?.closed(this);
    else this.holder?.message(this, text);
  }

  break(): void {
    this.close();
  }

  // Does nothing, since the object's own code sends the changes.
  sendChanges(): void {}
  sleep(): void {}
}

function WebSocketPair(): object {
  const edge = new EdgeEnd(playingNow());
  return { 0: edge, 1: edge.other };
}

class UpgradingResponse extends Response {
  constructor(body: BodyInit | null, init: ResponseInit = {}) {
    super(body, init.status === 101 ? {} : init);
    Object.defineProperty(this, 'webSocket', { value: init.webSocket ?? null });
    if (init.status === 101) Object.defineProperty(this, 'status', { value: 101 });
  }
}

/** The globals with which workerd opens a WebSocket. */
export const SOCKET_GLOBALS = { WebSocketPair, Response: UpgradingResponse };

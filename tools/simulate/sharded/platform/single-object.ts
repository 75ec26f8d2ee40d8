// A singleton Durable Object of the product's own class, with its storage and its alarm. It may crash between any two
// turns, or be superseded: then its old instance keeps running from memory, and handles some calls, until it touches
// the storage.
import type { Scheduled } from '../../engine/scheduler.ts';
import type { Callee } from './calls.ts';
import { Actor, type Platform } from './platform.ts';
import { Storage } from './storage.ts';

export interface ObjectKind {
  readonly name: string;
  readonly nodeId: number;
  readonly id: DurableObjectId;
  create(ctx: DurableObjectState): object;
  /** After each turn in which it has written. */
  wrote?(storage: Storage): void;
}

interface Life {
  readonly actor: Actor;
  readonly object: Record<string, (...args: unknown[]) => unknown>;
  /** What `blockConcurrencyWhile` waits for. */
  readonly blocked: Promise<unknown>[];
  isRinging: boolean;
}

const ALARM_RETRY_MS = 2_000;

export class SingleObject implements Callee {
  readonly #platform: Platform;
  readonly #kind: ObjectKind;
  readonly #lives = new Map<Actor, Life>();
  #storage: Storage;
  #life: Life | null = null;
  #superseded: Life | null = null;
  #alarmAt: number | null = null;
  #ringing: Scheduled | null = null;
  #hasWritten = false;

  constructor(platform: Platform, kind: ObjectKind) {
    this.#platform = platform;
    this.#kind = kind;
    this.#storage = new Storage(platform.host.openDatabase());
  }

  reach(): Actor {
    const old = this.#superseded;
    return (old !== null && this.#platform.chance.hits(0.3) ? old : this.#awake()).actor;
  }

  async invoke(actor: Actor, method: string, args: readonly unknown[]): Promise<unknown> {
    const { object, blocked } = this.#lives.get(actor) as Life;
    if (blocked.length > 0) await Promise.all(blocked);
    return (object[method] as (...args: unknown[]) => unknown).apply(object, [...args]);
  }

  /** Crashes or supersedes it. */
  strike(): void {
    const life = this.#life;
    if (life === null) return;
    const { chance, scheduler } = this.#platform;
    const goesOn = this.#superseded === null && chance.hits(0.5);
    this.#platform.count(`${this.#kind.name} ${goesOn ? 'superseded' : 'crashed'}`);
    this.#platform.print(() => `!  ${life.actor.name} ${goesOn ? 'is superseded' : 'crashes'}`);
    if (!goesOn) return void this.#end(life);
    this.#superseded = life;
    this.#leave(life);
    scheduler.after(chance.between(1_000, 12_000), () => this.#end(life));
  }

  endSuperseded(): void {
    if (this.#superseded !== null) this.#end(this.#superseded);
  }

  loseStorage(): void {
    this.#platform.print(() => `!  ${this.#kind.name} loses its storage`);
    this.endSuperseded();
    if (this.#life !== null) this.#end(this.#life);
    this.#setAlarm(null);
    this.#storage.close();
    this.#storage = new Storage(this.#platform.host.openDatabase());
  }

  close(): void {
    this.#storage.close();
  }

  #end(life: Life): void {
    life.actor.end();
    if (this.#superseded === life) this.#superseded = null;
    if (this.#life === life) this.#leave(life);
  }

  /** An alarm that was running comes again. */
  #leave({ isRinging }: Life): void {
    this.#life = null;
    const { scheduler, chance } = this.#platform;
    if (isRinging)
      this.#setAlarm(
        Math.min(this.#alarmAt ?? Infinity, scheduler.now + chance.next() ** 2 * ALARM_RETRY_MS),
      );
  }

  #awake(): Life {
    if (this.#life !== null) return this.#life;
    const { name, nodeId, id, create } = this.#kind;
    const actor = new Actor(`${name}.${this.#lives.size + 1}`, nodeId);
    const blocked: Promise<unknown>[] = [];
    const isCurrent = (): boolean =>
      (this.#life?.actor ?? actor) === actor && this.#superseded?.actor !== actor;
    const abort = (): void => this.#end(this.#lives.get(actor) as Life);
    const alarmAt = (): number | null => this.#alarmAt;
    const storage = this.#storage.viewOf({
      use() {
        if (isCurrent() && !actor.isGone) return;
        abort();
        throw new Error('This object has been replaced');
      },
      wrote: () => this.#wrote(),
      alarm: {
        get atMs() {
          return alarmAt();
        },
        set: (atMs) => this.#setAlarm(atMs),
      },
    });
    const blockConcurrencyWhile = (work: () => Promise<unknown>): Promise<unknown> => {
      const working = work().finally(() => blocked.splice(blocked.indexOf(working), 1));
      blocked.push(working);
      return working;
    };
    actor.strike = () => {
      if (isCurrent()) this.strike();
    };
    this.#platform.enter(actor);
    const ctx = { id, storage, abort, blockConcurrencyWhile, waitUntil() {} };
    const object = create(ctx as unknown as DurableObjectState) as Life['object'];
    this.#life = { actor, object, blocked, isRinging: false };
    this.#lives.set(actor, this.#life);
    return this.#life;
  }

  #wrote(): void {
    if (this.#hasWritten || this.#kind.wrote === undefined) return;
    this.#hasWritten = true;
    this.#platform.scheduler.after(0, () => {
      this.#hasWritten = false;
      this.#kind.wrote?.(this.#storage);
    });
  }

  #setAlarm(atMs: number | null): void {
    this.#alarmAt = atMs;
    if (this.#ringing !== null) this.#ringing.run = null;
    const { scheduler } = this.#platform;
    this.#ringing =
      atMs === null ? null : scheduler.after(Math.max(1, atMs - scheduler.now), () => this.#ring());
  }

  /** One alarm at a time in each life. */
  #ring(): void {
    const life = this.#awake();
    if (life.isRinging) return;
    this.#setAlarm(null);
    life.isRinging = true;
    const platform = this.#platform;
    platform.enter(life.actor);
    const ended = (retryAt: number | null): void => {
      life.isRinging = false;
      if (this.#life === life) this.#setAlarm(this.#alarmAt ?? retryAt);
    };
    this.invoke(life.actor, 'alarm', []).then(
      () => ended(null),
      (error) => {
        platform.failIfBug(error);
        ended(platform.scheduler.now + ALARM_RETRY_MS);
      },
    );
  }
}

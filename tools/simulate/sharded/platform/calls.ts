// Calls between actors. Besides the faults of the network, each run draws a few kinds of calls that are hunted: they come
// late, lose their answers, or end their sender. The kinds are read from the calls, so a new command is hunted too.
import type { Faults } from '../../engine/faults.ts';
import type { Network } from '../../engine/network.ts';
import { brief } from '../../engine/trace-step.ts';
import type { Actor, Platform } from './platform.ts';

export interface Callee {
  /** The life that a call reaches now; null if there is none. */
  reach(caller: Actor): Actor | null;
  invoke(life: Actor, method: string, args: readonly unknown[]): unknown;
  /** For a member: the network of its group, and its place in it. */
  link?(): { readonly network: Network; readonly place: number } | null;
}

const FATES = [
  'late',
  'late-and-failed',
  'lost',
  'answer-late',
  'answer-lost',
  'ends-caller',
  'ends-callee',
] as const;
type Fate = (typeof FATES)[number];

interface Hunt {
  readonly fates: readonly Fate[];
  readonly probability: number;
  /** So that the run makes progress. */
  left: number;
}

export class Calls {
  faults: Faults;
  /** The share of kinds that are hunted. */
  huntedShare: number;
  /** When the slowest call so far arrives. */
  lastArrivesAt = 0;
  /** Hears of each call as it leaves. */
  onCall: (caller: Actor, kinds: readonly string[]) => void = () => {};
  readonly #platform: Platform;
  readonly #hunts = new Map<string, Hunt | null>();

  constructor(platform: Platform, faults: Faults, huntedShare: number) {
    this.#platform = platform;
    this.faults = faults;
    this.huntedShare = huntedShare;
  }

  /** A Durable Object namespace. Ids differ between runs, since the product remembers some things by id. */
  namespace(find: (name: string) => Callee): DurableObjectNamespace {
    const own = namespaces++;
    const idFromName = (name: string): Id => ({
      name,
      equals: (other) => other.name === name,
      toString: () => `${own}/${name}`,
    });
    const get = ({ name }: Id): object =>
      new Proxy(
        {},
        {
          get: (_, method) =>
            typeof method === 'string' && method !== 'then'
              ? (...args: unknown[]) => this.#call(name, find(name), method, args)
              : undefined,
        },
      );
    return { idFromName, get } as unknown as DurableObjectNamespace;
  }

  #call(name: string, callee: Callee, method: string, sent: readonly unknown[]): Promise<unknown> {
    const platform = this.#platform;
    const { chance, scheduler, current: caller } = platform;
    // The sender may free its bytes.
    const args = sent.map((arg) => (arg instanceof Uint8Array ? arg.slice() : arg));
    return new Promise((resolve, reject) => {
      if (caller.isGone) return;
      const kinds = kindsOf(method, args);
      const fate = this.#fateOf(kinds);
      this.onCall(caller, kinds);
      platform.print(
        () =>
          `${caller.name} calls ${name}: ${method} ${brief(withoutAddress(args))}${fate ? ` [${fate}]` : ''}`,
      );
      let isTold = false;
      const tell = (delayMs: number, settle: () => void): void => {
        if (!isTold) platform.after(caller, delayMs, settle);
        isTold = true;
      };
      const fail = (): void => tell(this.#delayMs(), () => reject(new Error('Network connection lost')));
      const lose = (): void => {
        if (!chance.hits(this.faults.silent / 2)) fail();
      };
      const arrive = (): void => {
        const life = callee.reach(caller);
        if (life === null) return void fail();
        const answer = (told: unknown, settle: () => void): void => {
          if (life.isGone) return;
          life.behindGate(() => {
            life.open.delete(fail);
            platform.print(
              () =>
                `${life.name} answers ${caller.name}'s ${kinds[0]}: ${told instanceof Error ? told : brief(told)}`,
            );
            if (fate === 'ends-callee') scheduler.after(0, () => life.strike?.());
            if (fate === 'answer-lost' || this.#isLost(callee, caller, false)) lose();
            else tell(fate === 'answer-late' ? this.#lateMs() : this.#delayMs(), settle);
          });
        };
        life.open.add(fail);
        platform.enter(life);
        (async () => callee.invoke(life, method, args))().then(
          (value) => answer(value, () => resolve(value)),
          (error) => {
            platform.failIfBug(error);
            answer(error, () => reject(error));
          },
        );
      };
      caller.behindGate(() => {
        if (fate === 'ends-caller') scheduler.after(chance.between(0, 40), () => caller.strike?.());
        if (fate === 'late-and-failed') fail();
        if (fate === 'lost' || this.#isLost(callee, caller, true)) return lose();
        const delayMs = fate === 'late' || fate === 'late-and-failed' ? this.#lateMs() : this.#delayMs();
        this.lastArrivesAt = Math.max(this.lastArrivesAt, platform.now + delayMs);
        scheduler.after(delayMs, arrive);
      });
    });
  }

  #fateOf(kinds: readonly string[]): Fate | null {
    const { chance } = this.#platform;
    if (this.huntedShare === 0) return null;
    for (const kind of kinds) {
      if (!this.#hunts.has(kind)) {
        const fates = [chance.pick(FATES), chance.pick(FATES)];
        const hunt = { fates, probability: chance.pick([0.3, 0.6, 1]), left: chance.pick([1, 3, 8, 16]) };
        this.#hunts.set(kind, chance.hits(this.huntedShare) ? hunt : null);
      }
      const hunt = this.#hunts.get(kind);
      if (!hunt || hunt.left === 0 || !chance.hits(hunt.probability)) continue;
      hunt.left -= 1;
      const fate = chance.pick(hunt.fates);
      this.#platform.count(`call ${fate}`);
      return fate;
    }
    return null;
  }

  #isLost(callee: Callee, { place }: Actor, isOnItsWayThere: boolean): boolean {
    const link = callee.link?.();
    const isCut = isOnItsWayThere
      ? link?.network.isCut(place, link.place)
      : link?.network.isCut(link.place, place);
    return isCut === true || this.#platform.chance.hits(this.faults.drop / 3);
  }

  #delayMs(): number {
    const { chance } = this.#platform;
    return chance.hits(this.faults.slow / 4) ? chance.heavyTailed(30, 8_000, 0.7) : chance.between(1, 20);
  }

  /** Around the deadlines of the protocols. */
  #lateMs(): number {
    const { chance } = this.#platform;
    return chance.between(50, chance.pick([400, 2_500, 7_000]));
  }
}

let namespaces = 0;

interface Id {
  readonly name: string;
  equals(other: Id): boolean;
  toString(): string;
}

interface Typed {
  readonly type?: string;
  readonly command?: Typed;
  readonly request?: Typed;
  readonly requests?: readonly Typed[];
  readonly ops?: readonly Typed[];
}

/** The types of the commands or requests in a call, or else its method. */
function kindsOf(method: string, [first]: readonly unknown[]): string[] {
  const call = (typeof first === 'object' && first !== null ? first : {}) as Typed;
  const parts = call.requests ?? call.ops ?? [call.request ?? call];
  return parts.map((part) => part.command?.type ?? part.type ?? method);
}

function withoutAddress(args: readonly unknown[]): unknown[] {
  return args.map((arg) =>
    typeof arg === 'object' && arg !== null && 'header' in arg
      ? { ...arg, to: undefined, header: undefined }
      : arg,
  );
}

// Targeted faults. Each run draws a few kinds of calls, and one or two fates (faults) for each, which hit that kind
// repeatedly. The kinds are read from the calls, so a new command is targeted too.
import type { Chance } from '../../engine/chance.ts';

const FATES = [
  'late',
  'lost',
  'answer-late',
  'answer-lost',
  'ends-caller',
  'ends-callee',
  /** Its reply is lost, and no call reaches that object for some seconds. */
  'silences-callee',
  /** The same, and its own calls fail too. */
  'isolates-callee',
  'isolates-callee',
  /** The caller sees a failure. The call arrives all the same, just after a later call to the same object. */
  'overtaken',
  /** The same, and the caller ends instead of repeating it. */
  'orphaned',
] as const;
export type Fate = (typeof FATES)[number];

/**
 * The steps of a handover and of a commit, which are targeted most. With each: the calls that are worst if they
 * overtake it.
 */
const STEPS: Readonly<Record<string, readonly string[]>> = {
  take: ['take', 'open'],
  seal: ['unseal'],
  unseal: ['seal'],
  publish: ['cancel-attempt', 'read'],
  open: ['open'],
  purge: ['feed', 'put', 'seal'],
  prepare: ['finish'],
  commit: ['settle', 'finish'],
  finish: ['prepare', 'settle'],
  settle: ['commit'],
};
const OTHERS_SHARE = 1 / 4;

interface Target {
  readonly fates: readonly Fate[];
  readonly probability: number;
  /** How many more calls may be hit; limited so that the run makes progress. */
  left: number;
}

interface Overtaken {
  readonly arrive: () => void;
  /** The kind of call that it follows; null: any. */
  readonly follows: string | null;
}

export class TargetedFaults {
  /** The share of the steps that are targeted. */
  share = 0;
  readonly #chance: Chance;
  /** In some runs all steps are overtaken: several bugs need two calls out of order. */
  readonly #theme: readonly Fate[] | null;
  readonly #targets = new Map<string, Target | null>();
  /** By the callee's name. */
  readonly #overtaken = new Map<string, Set<Overtaken>>();

  constructor(chance: Chance) {
    this.#chance = chance;
    this.#theme = chance.hits(0.3) ? ['overtaken', chance.pick<Fate>(['overtaken', 'orphaned'])] : null;
  }

  fateOf(kinds: readonly string[]): Fate | null {
    const chance = this.#chance;
    if (this.share === 0) return null;
    for (const kind of kinds) {
      if (!this.#targets.has(kind)) this.#targets.set(kind, this.#draw(kind));
      const target = this.#targets.get(kind);
      if (!target || target.left === 0 || !chance.hits(target.probability)) continue;
      target.left -= 1;
      return chance.pick(target.fates);
    }
    return null;
  }

  hold(callee: string, kind: string, arrive: () => void): void {
    const worst = STEPS[kind];
    const follows = worst !== undefined && this.#chance.hits(0.9) ? this.#chance.pick(worst) : null;
    this.#overtaken.set(callee, (this.#overtaken.get(callee) ?? new Set()).add({ arrive, follows }));
  }

  /** A call of this kind has arrived. Returns those that follow it. */
  release(callee: string, kind: string): (() => void)[] {
    const held = this.#overtaken.get(callee);
    const following: (() => void)[] = [];
    for (const one of held ?? []) {
      const isDue =
        one.follows === null ? this.#chance.hits(0.15) : one.follows === kind && this.#chance.hits(0.7);
      if (isDue && held?.delete(one)) following.push(one.arrive);
    }
    return following;
  }

  /** Returns the calls that are still held. */
  end(): (() => void)[] {
    this.share = 0;
    const held = [...this.#overtaken.values()].flatMap((calls) => [...calls].map(({ arrive }) => arrive));
    this.#overtaken.clear();
    return held;
  }

  #draw(kind: string): Target | null {
    const chance = this.#chance;
    if (this.#theme !== null && kind in STEPS) return { fates: this.#theme, probability: 0.5, left: 15 };
    if (!chance.hits(kind in STEPS ? this.share : this.share * OTHERS_SHARE)) return null;
    const fates = [chance.pick(FATES), chance.pick(FATES)];
    return { fates, probability: chance.pick([0.3, 0.5, 0.9]), left: chance.pick([2, 6, 12, 30]) };
  }
}

interface Typed {
  readonly type?: string;
  readonly command?: Typed;
  readonly request?: Typed;
  readonly requests?: readonly Typed[];
  readonly ops?: readonly Typed[];
}

/** The types of the commands or requests in a call, or else its method. */
export function kindsOf(method: string, [first]: readonly unknown[]): string[] {
  const call = (typeof first === 'object' && first !== null ? first : {}) as Typed;
  const parts = call.requests ?? call.ops ?? [call.request ?? call];
  return parts.map((part) => part.command?.type ?? part.type ?? method);
}

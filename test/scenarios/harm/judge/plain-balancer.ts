// The strategies of the reference, in one isolate.
import { sum } from '../../../../tools/bench/support/statistics.ts';
import type { Chance } from '../../../../tools/simulate/engine/chance.ts';
import type { Settings } from '../model/settings.ts';

export class PlainBalancer {
  readonly #settings: Settings;
  readonly #chance: Chance;
  readonly #credits = new Map<string, number>();

  constructor(settings: Settings, chance: Chance) {
    this.#settings = settings;
    this.#chance = chance;
    const all = [...settings.shares.keys()];
    for (let turns = chance.below(60); turns > 0; turns--) this.#takeTurn(all);
  }

  /** `hash` is that of the client, from 0 to 1. Strategies that look at the load must do as well as chance. */
  choose(open: readonly string[], hash: number): string | undefined {
    const { balancesBy } = this.#settings;
    if (balancesBy === 'order' || open.length === 0) return open[0];
    if (balancesBy === 'turn') return this.#takeTurn(open);
    let left = (balancesBy === 'client' ? hash : this.#chance.next()) * sum(open.map(this.#shareOf));
    for (const server of open) {
      left -= this.#shareOf(server);
      if (left < 0) return server;
    }
    return open.at(-1);
  }

  /** The smooth weighted round robin of nginx. */
  #takeTurn(open: readonly string[]): string {
    const creditOf = (server: string): number => this.#credits.get(server) ?? 0;
    for (const server of open) this.#credits.set(server, creditOf(server) + this.#shareOf(server));
    const next = open.reduce((best, server) => (creditOf(server) > creditOf(best) ? server : best));
    this.#credits.set(next, creditOf(next) - sum(open.map(this.#shareOf)));
    return next;
  }

  readonly #shareOf = (server: string): number => this.#settings.shares.get(server) ?? 0;
}

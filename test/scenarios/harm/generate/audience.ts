// The clients of a site. Members sign in at its start, and each stranger comes once.
import type { Chance } from '../../../../tools/simulate/engine/chance.ts';
import { type Arrival, type Resource, TRIVIAL_MS } from '../model/site.ts';
import type { CookieNames } from './cookies.ts';

/** Roundel ignores numbers when it tells paths apart, so these differ in words. */
const WORDS = 'tea cups pots trays spoons sugar honey lemon mint cakes jam toast'.split(' ');

export const wordOf = (number: number): string =>
  `${WORDS[number % WORDS.length]}${number < WORDS.length ? '' : `-${wordOf(Math.floor(number / WORDS.length) - 1)}`}`;

export class Audience {
  readonly members: number;
  readonly #chance: Chance;
  readonly #names: CookieNames;
  readonly #scriptShare: number;
  #serial: number;

  constructor(chance: Chance, names: CookieNames, members: number) {
    this.members = members;
    this.#chance = chance;
    this.#names = names;
    this.#scriptShare = chance.pick([0, 0, 0, 0.1, 0.5]);
    this.#serial = members;
  }

  /** A `*` in the target becomes a number that no other request has. */
  stranger(atMs: number, target: string, resource: Resource): Arrival {
    const client = this.#serial++;
    const cookies = this.#chance.hits(this.#scriptShare) ? this.#names.scripts : [];
    return { atMs, client, method: 'GET', target: target.replace('*', `${client}`), resource, cookies };
  }

  member(
    atMs: number,
    target: string,
    resource: Resource,
    client = this.#chance.below(this.members),
  ): Arrival {
    const arrival = this.stranger(atMs, target, resource);
    return { ...arrival, client, cookies: [...arrival.cookies, this.#names.session] };
  }

  order(atMs: number, resource: Resource): Arrival {
    return { ...this.member(atMs, '/orders/*', { ...resource, isOnce: true }), method: 'POST' };
  }

  signIns(): Arrival[] {
    return Array.from({ length: this.members }, (_, client) => ({
      ...this.order(1_000 + 20 * client, { workMs: TRIVIAL_MS }),
      client,
      signsIn: true,
    }));
  }

  oneTimeLink(atMs: number, resource: Resource): Arrival {
    return this.stranger(atMs, '/login/token*', { ...resource, isOnce: true });
  }
}

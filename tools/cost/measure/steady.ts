// Steady traffic at one edge, and what it takes for each class of objects.
import type { Account, TimedRequest } from '../meter/protocol.ts';
import type { Stand } from './stand.ts';
import { add, NOTHING, type Work } from './takes.ts';

export type UntimedRequest = Omit<TimedRequest, 'atMs'>;

/** A stand with its clock. */
export class Replay {
  readonly #stand: Stand;
  #atMs = 0;

  constructor(stand: Stand) {
    this.#stand = stand;
  }

  /**
   * Advances time while sending evenly spaced requests, and returns the usage. Throws if a request fails. The last
   * second has no request, since its work would not finish within this run.
   */
  async pass(
    seconds: number,
    perSecond = 0,
    request: (number: number) => UntimedRequest = noRequest,
  ): Promise<Account> {
    const count = Math.round(seconds * perSecond);
    const apartMs = (1_000 * (seconds - 1)) / count;
    const requests = Array.from({ length: count }, (_, i) => ({
      atMs: this.#atMs + Math.round(apartMs * i),
      ...request(i),
    }));
    this.#atMs += 1_000 * seconds;
    const { answers: replies } = await this.#stand.run({ untilMs: this.#atMs, requests });
    const failed = Object.keys(replies).find((status) => !status.startsWith('20'));
    if (failed) throw new Error(`Cannot measure: a request was answered by ${failed}`);
    return this.#stand.take();
  }
}

function noRequest(): never {
  throw new Error('No requests were to be sent');
}

/** Summed over all objects of the class. */
export function workOf({ work }: Account, object: string): Work {
  return work.filter((one) => one.object === object).reduce((sum, one) => add(sum, one), NOTHING);
}

export const awakeSecondsOf = ({ waking }: Account, object: string): number =>
  (waking.find((one) => one.object === object)?.ms ?? 0) / 1_000;

// Signs affinity cookies, and remembers those that this isolate has signed or verified: crypto.subtle costs more than
// the whole choice of a backend, and a client sends the same cookie with every request.

import {
  type AffinityClaim,
  aliasOf,
  aliasText,
  readAffinity,
  sealedAffinity,
  unsignedAffinity,
} from '../../core/load-balancing/selection/affinity.ts';
import { isSameText } from '../../core/same-text.ts';
import { createHmac } from '../../runtime/hmac.ts';
import { TwoGenerationLru } from '../../runtime/two-generation-lru.ts';

const REMEMBERED_MAX = 1_000;

export class AffinitySigner {
  readonly #mac: (text: string) => Promise<string>;
  /** By pool and value. Null for a wrong signature: the pools of a split see each other's cookies. */
  readonly #known = new TwoGenerationLru<AffinityClaim | null>(REMEMBERED_MAX);

  constructor(secret: string) {
    this.#mac = createHmac(secret);
  }

  /** The name of a backend in cookies. */
  async alias(pool: string, backend: string): Promise<string> {
    return aliasOf(await this.#mac(aliasText(pool, backend)));
  }

  /** The value of a cookie. */
  async seal(pool: string, claim: AffinityClaim): Promise<string> {
    const unsigned = unsignedAffinity(pool, claim);
    const value = sealedAffinity(unsigned, await this.#mac(unsigned.text));
    this.#known.set(`${pool}\n${value}`, claim);
    return value;
  }

  /** null if the signature is wrong. */
  async open(pool: string, value: string): Promise<AffinityClaim | null> {
    const known = this.#known.get(`${pool}\n${value}`);
    if (known !== undefined) return known;
    const read = readAffinity(pool, value);
    if (read === null) return null;
    const claim = isSameText(read.mac, await this.#mac(read.text)) ? read.claim : null;
    this.#known.set(`${pool}\n${value}`, claim);
    return claim;
  }
}

/** null without a secret. */
export function affinitySignerWith(secret: string | undefined): AffinitySigner | null {
  return secret ? new AffinitySigner(secret) : null;
}

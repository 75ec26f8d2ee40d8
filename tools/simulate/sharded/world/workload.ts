// What the clients of a sharded world do. Each run draws its own mixture, and leaves some kinds of operations out.
import type { Chance } from '../../engine/chance.ts';
import type { Condition, Write } from '../checks/history.ts';
import { type Client, LARGE } from './client.ts';

export const SHORT_TTL_MS_MAX = 2_500;
/** Longer than a run, and shorter than the clocks of two groups may differ. */
const LONG_TTL_MS = 1_800_000;
const TAGS = ['x', 'y'];

/** How often each kind comes, in a run that has it. */
const WEIGHTS = {
  growth: {
    write: 8,
    lock: 3,
    read: 5,
    stale: 3,
    list: 1,
    purge: 1,
    repeat: 2,
    together: 2,
    blind: 3,
    checked: 2,
    renewal: 0,
  },
  transactions: {
    write: 3,
    lock: 1,
    read: 3,
    stale: 2,
    list: 1,
    purge: 1,
    repeat: 1,
    together: 4,
    blind: 7,
    checked: 6,
    renewal: 2,
  },
};
type Kind = keyof typeof WEIGHTS.growth;

export class Workload {
  readonly keys: readonly string[];
  readonly #chance: Chance;
  readonly #kinds: readonly Kind[];
  readonly #shares: { readonly ttl: number; readonly tags: number; readonly large: number };
  readonly #touchShare: number;
  #counted = 0;

  constructor(profile: keyof typeof WEIGHTS, chance: Chance) {
    this.#chance = chance;
    const count = profile === 'growth' ? 4 + chance.below(6) : 3 + chance.below(3);
    // Other names lie in other slots.
    this.keys = Array.from(
      { length: count },
      (_, index) => `${index % 4 === 2 ? 'n' : 'k'}${index}.${chance.below(1_000)}`,
    );
    this.#kinds = Object.entries(WEIGHTS[profile]).flatMap(([kind, weight]) =>
      Array<Kind>(weight * (weight >= 7 || kind === 'read' ? 1 : chance.pick([0, 1, 1, 4]))).fill(
        kind as Kind,
      ),
    );
    this.#touchShare = chance.pick([0.05, 0.15, 0.45]);
    const large = chance.hits(0.1) ? 0.1 : 0;
    this.#shares = { ttl: chance.pick([0, 0.3, 0.6]), tags: chance.pick([0.3, 0.9]), large };
  }

  operate(client: Client): Promise<unknown> {
    const chance = this.#chance;
    const key = chance.pick(this.keys);
    switch (chance.pick(this.#kinds)) {
      case 'write':
        return client.write([this.write(client, key, this.#condition(client, key, 0.25))]);
      case 'lock':
        return client.write([this.#lock(client)]);
      case 'read':
        return client.read([key]);
      case 'stale':
        return client.read([key], chance.hits(0.8) ? 'session' : 'bounded');
      case 'list':
        return client.list(chance.hits(0.7) ? 'linearizable' : 'session');
      case 'purge':
        return client.purge(chance.hits(0.15) ? null : chance.pick(TAGS));
      case 'repeat':
        return client.repeatable.length === 0
          ? client.read([key])
          : client.repeat(chance.pick(client.repeatable));
      case 'together':
        return client.read(this.#some(this.keys.length));
      case 'blind':
        return client.write(
          this.#some(3).map((one) => this.write(client, one, this.#condition(client, one, 0.1))),
        );
      case 'checked':
        return this.#checked(client);
      case 'renewal':
        return this.#renewal(client);
    }
  }

  /** Every value is written once, and sums differ. */
  write(client: Client, key: string, condition?: Condition): Write {
    const chance = this.#chance;
    const target = { key, ...(condition && { condition }) };
    const drawn = chance.next();
    if (drawn < 0.08) return { ...target, type: 'delete' };
    if (drawn < 0.08 + this.#touchShare) return { ...target, type: 'touch', ttlMs: this.#ttlMs(0.8) };
    if (key.startsWith('n')) return { ...target, type: 'increment', by: (++this.#counted) ** 3 };
    const value = client.newId() + (chance.hits(this.#shares.large) ? LARGE : '');
    const tags = chance.hits(this.#shares.tags) ? [chance.pick(TAGS)] : [];
    return {
      ...target,
      type: 'put',
      value,
      tags,
      ttlMs: chance.hits(0.1) ? 'keep' : this.#ttlMs(this.#shares.ttl),
    };
  }

  /** Takes the first key as a lock, or renews or releases it with the etag that the client knows. */
  #lock(client: Client): Write {
    const [key = ''] = this.keys;
    const etag = client.etags.get(key);
    const ttlMs = this.#ttlMs(1);
    if (etag === undefined)
      return { type: 'put', key, condition: { type: 'absent' }, value: client.newId(), ttlMs, tags: [] };
    const held = { key, condition: { type: 'etag', etag } } as const;
    return this.#chance.hits(0.5) ? { ...held, type: 'touch', ttlMs } : { ...held, type: 'delete' };
  }

  /** Reads keys, and writes some of them if none has changed. */
  async #checked(client: Client): Promise<void> {
    const keys = this.#some(3);
    const seen = await client.read(keys);
    if (seen === null) return;
    const writes = keys.map((key, index): Write => {
      const etag = seen[index]?.etag;
      const condition: Condition = etag === undefined ? { type: 'absent' } : { type: 'etag', etag };
      return this.#chance.hits(0.3)
        ? { type: 'touch', key, condition, ttlMs: 'keep' }
        : this.write(client, key, condition);
    });
    await client.write(writes);
  }

  /** A transaction renews an entry that may expire between its two phases. */
  async #renewal(client: Client): Promise<void> {
    const [other = '', key = ''] = this.#some(2);
    const ttlMs = Math.round(this.#chance.between(100, 400));
    await client.write([{ type: 'touch', key, ttlMs }]);
    await client.write([this.write(client, other), { type: 'touch', key, ttlMs: null }]);
  }

  #condition(client: Client, key: string, share: number): Condition | undefined {
    if (!this.#chance.hits(share)) return undefined;
    const etag = client.etags.get(key);
    return etag === undefined ? { type: 'absent' } : { type: 'etag', etag };
  }

  #ttlMs(share: number): number | null {
    const chance = this.#chance;
    if (!chance.hits(share)) return null;
    return chance.hits(0.3) ? LONG_TTL_MS : Math.round(chance.between(100, SHORT_TTL_MS_MAX));
  }

  /** Two keys at least, in any order. */
  #some(most: number): string[] {
    const left = [...this.keys];
    return Array.from(
      { length: 2 + this.#chance.below(most - 1) },
      () => left.splice(this.#chance.below(left.length), 1)[0] ?? '',
    );
  }
}

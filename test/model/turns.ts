// Keeps the request bursts ("crowds") of one site apart from the purges of the others. All sites share their shards,
// and a purge by tag or prefix revokes every lease of its shard, so each request of a burst may then rightly fetch for
// itself.
import { waitUntil } from '../support/wait-until.ts';

type Kind = 'crowd' | 'purge';

export class Turns {
  readonly #running = { crowd: 0, purge: 0 };

  /** Work of one kind runs concurrently, but never beside the other kind. */
  async take<T>(kind: Kind, work: () => Promise<T>): Promise<T> {
    const other = kind === 'crowd' ? 'purge' : 'crowd';
    const enter = () => this.#running[other] === 0 && ++this.#running[kind];
    await waitUntil(enter, { what: `a turn for a ${kind}` });
    try {
      return await work();
    } finally {
      this.#running[kind]--;
    }
  }
}

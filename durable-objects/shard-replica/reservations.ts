// Prevents the starvation of optimistic read-modify-write operations. A writer that reads first would always lose
// against a stream of unconditional writes, such as EXPIRE against INCR. It may reserve the key: then unconditional
// writes wait at this replica for a moment. To the replication protocol that looks like a slow network, so nothing is
// stored.
import type { Command, EntryWrite } from '../../core/replication/state/commands.ts';
import { within } from '../../runtime/waiting.ts';
import type { BatchOp, Reservation, SharedCallOp } from '../interfaces/shard-replica.ts';

/** Time for a read and a write across regions, and well below the time after which callers suspect the primary. */
const RESERVED_MS = 500;

interface Reserved {
  readonly id: string;
  readonly ended: Promise<unknown>;
  end(): void;
}

const writesOf = (command: Command): readonly EntryWrite[] =>
  command.type === 'atomic' ? command.writes : 'condition' in command ? [command] : [];

export class Reservations {
  readonly #byKey = new Map<string, Reserved>();

  set({ key, id, isHeld }: Reservation): void {
    if (!isHeld) {
      if (this.#byKey.get(key)?.id === id) this.#byKey.get(key)?.end();
      return;
    }
    const { promise, resolve } = Promise.withResolvers<true>();
    const ended = within(promise, RESERVED_MS).then(() => {
      if (this.#byKey.get(key)?.id === id) this.#byKey.delete(key);
    });
    this.#byKey.set(key, { id, ended, end: () => resolve(true) });
  }

  /**
   * Calls `next` once the reservations of the written keys have ended. A call with a conditional write of such a key
   * does not wait, since it may be the holder's.
   */
  runWhenUnreserved<T>(ops: readonly (SharedCallOp | BatchOp)[], next: () => Promise<T>): Promise<T> {
    if (this.#byKey.size === 0) return next();
    const writes = ops
      .flatMap((op) => ('command' in op ? writesOf(op.command) : []))
      .filter(({ key }) => this.#byKey.has(key));
    const mayBeHolder = writes.some(({ condition }) => condition !== null);
    if (writes.length === 0 || mayBeHolder) return next();
    return Promise.all(writes.map(({ key }) => this.#byKey.get(key)?.ended)).then(next);
  }
}

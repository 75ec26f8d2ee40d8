// The Directory's record of which backups must not be pruned, because a shard was reset and may have to be restored
// from them (core/backup/retention.ts). It is part of `meta`, so the Directory's witnesses back it up.
import {
  afterRequest,
  afterReset,
  NO_RETENTION,
  type Retention,
  type RetentionRequest,
} from '../../core/backup/retention.ts';
import type { MetaStore } from './meta-store.ts';

export class RetentionStore {
  readonly #meta: MetaStore;

  constructor(meta: MetaStore) {
    this.#meta = meta;
  }

  /** Call within the transaction that replaces the shard's group. */
  recordReset(shard: number, isKept: boolean): void {
    this.#meta.write('retention', afterReset(this.#read(), { shard, isKept, resetAt: Date.now() }));
  }

  apply(request: RetentionRequest): { retention: Retention; isChanged: boolean } {
    const before = this.#read();
    const retention = afterRequest(before, request);
    if (retention !== before) this.#meta.write('retention', retention);
    return { retention, isChanged: retention !== before };
  }

  #read(): Retention {
    return (this.#meta.read('retention') as Retention | undefined) ?? NO_RETENTION;
  }
}

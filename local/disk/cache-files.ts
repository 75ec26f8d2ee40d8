// The database files of the cache shards. workerd cannot shrink a file, so the cache gives space back by replacing a whole
// shard with an empty one.

import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { sizeOf } from '../support/measure-disk.ts';
import { fileOf } from '../workerd/object-files.ts';
import type { ServedEdge } from '../workerd/serve-edge.ts';
import type { StateFolder } from '../workerd/state-folder.ts';

/** What this needs of the shard map. */
interface ShardGroup {
  readonly groupId: string;
  readonly shard: number;
  readonly holds?: string;
  readonly members: readonly { readonly name: string }[];
}

export interface StoredGroup {
  readonly groupId: string;
  readonly shard: number;
  readonly isCache: boolean;
  readonly files: readonly string[];
}

/** Begins the name of a file that stands for a group whose reset is due. It is empty, so a full disk can hold it. */
const RESET_DUE = 'emptied-';
/** A predecessor can leave such a file until it has retired, so one look at the start is not enough. */
const LIST_INTERVAL_MS = 60_000;

export const sizeWithLog = (file: string): number => sizeOf(file) + sizeOf(`${file}-wal`);

export const bytesOf = ({ files }: StoredGroup): number =>
  files.reduce((sum, file) => sum + sizeWithLog(file), 0);

export class CacheFiles {
  readonly #state: Pick<StateFolder, 'path' | 'objectsFolder'>;
  readonly #call: ServedEdge['callPrivately'];
  /** The names of the files for due resets. */
  readonly #due = new Set<string>();
  #listAt = 0;

  constructor(state: Pick<StateFolder, 'path' | 'objectsFolder'>, call: ServedEdge['callPrivately']) {
    this.#state = state;
    this.#call = call;
  }

  /** All groups of the shard map. Rejects if the edge cannot tell. */
  async groups(): Promise<StoredGroup[]> {
    const groups: ShardGroup[] = JSON.parse((await this.#call('GET')).body);
    return groups.map(({ groupId, shard, holds, members }) => ({
      groupId,
      shard,
      isCache: holds === 'responses',
      files: members.map(({ name }) => join(this.#state.objectsFolder, fileOf('ShardReplica', name))),
    }));
  }

  /** A reset must be recorded, which takes space. Without any, the files go first, and `finishResets` does the rest. */
  async empty(group: StoredGroup, isDiskFull: boolean): Promise<void> {
    if (isDiskFull || !(await this.#reset(group.groupId))) {
      const name = RESET_DUE + encodeURIComponent(group.groupId);
      writeFileSync(join(this.#state.path, name), '');
      this.#due.add(name);
    }
    for (const file of group.files)
      for (const end of ['', '-wal', '-shm']) rmSync(file + end, { force: true });
  }

  async finishResets(): Promise<void> {
    if (performance.now() >= this.#listAt) {
      for (const name of readdirSync(this.#state.path)) if (name.startsWith(RESET_DUE)) this.#due.add(name);
      this.#listAt = performance.now() + LIST_INTERVAL_MS;
    }
    for (const name of this.#due) {
      if (!(await this.#reset(decodeURIComponent(name.slice(RESET_DUE.length))))) continue;
      rmSync(join(this.#state.path, name), { force: true });
      this.#due.delete(name);
    }
  }

  #reset(groupId: string): Promise<boolean> {
    return this.#call('DELETE', `?group=${encodeURIComponent(groupId)}`).then(
      ({ status }) => status === 200,
      () => false,
    );
  }
}

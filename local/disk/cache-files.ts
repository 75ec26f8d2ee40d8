// The database files of the cache shards. workerd cannot shrink a file, so the cache gives space back by replacing a whole
// shard with an empty one.
import { readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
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

export const sizeOf = (file: string): number => statSync(file, { throwIfNoEntry: false })?.size ?? 0;
export const bytesOf = ({ files }: StoredGroup): number => files.reduce((sum, file) => sum + sizeOf(file), 0);

export class CacheFiles {
  readonly #state: Pick<StateFolder, 'path' | 'objectsFolder'>;
  readonly #call: ServedEdge['callPrivately'];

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
    if (isDiskFull || !(await this.#reset(group.groupId)))
      writeFileSync(join(this.#state.path, RESET_DUE + encodeURIComponent(group.groupId)), '');
    for (const file of group.files)
      for (const end of ['', '-wal', '-shm']) rmSync(file + end, { force: true });
  }

  async finishResets(): Promise<void> {
    for (const name of readdirSync(this.#state.path).filter((one) => one.startsWith(RESET_DUE))) {
      if (await this.#reset(decodeURIComponent(name.slice(RESET_DUE.length))))
        rmSync(join(this.#state.path, name), { force: true });
    }
  }

  #reset(groupId: string): Promise<boolean> {
    return this.#call('DELETE', `?group=${encodeURIComponent(groupId)}`).then(
      ({ status }) => status === 200,
      () => false,
    );
  }
}

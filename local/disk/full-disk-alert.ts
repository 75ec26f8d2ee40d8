// Reports that the state's disk is full, and that it has space again. The objects may be unable to store the beginning, or
// store it in a temporary copy, so the name of an empty file carries it to the next start.
import { readdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { EventPoster } from '../supervision/event-poster.ts';

const PREFIX = 'full-since-';

export class FullDiskAlert {
  readonly #path: string;
  readonly #events: EventPoster;
  #since: number | null = null;

  constructor(statePath: string, events: EventPoster) {
    this.#path = statePath;
    this.#events = events;
  }

  /** Takes over what an earlier run has left open, and resolves with whether it has. */
  async resume(): Promise<boolean> {
    const [name] = await this.#records();
    if (name === undefined) return false;
    this.#since = Number(name.slice(PREFIX.length));
    const detail = { path: this.#path, freeBytes: 0, isAnnounced: true };
    this.#events.post('disk-full', 'state', detail, this.#since);
    return true;
  }

  /** It may be repeated, as for a disk that had no inode for the record. */
  async begin(freeBytes: number): Promise<void> {
    this.#since ??= Date.now();
    this.#events.post('disk-full', 'state', { path: this.#path, freeBytes }, this.#since);
    await writeFile(join(this.#path, PREFIX + this.#since), '').catch(() => {});
  }

  async end(): Promise<void> {
    this.#since = null;
    this.#events.post('disk-recovered', 'state', { path: this.#path });
    for (const name of await this.#records()) await rm(join(this.#path, name)).catch(() => {});
  }

  async #records(): Promise<string[]> {
    const names = await readdir(this.#path).catch(() => []);
    return names.filter((name) => new RegExp(`^${PREFIX}\\d{13}$`).test(name));
  }
}

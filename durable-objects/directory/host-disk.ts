// Reads the free space of a self-hosted deployment from its supervisor (local/supervision/disk-service.ts).
import type { DiskSpace } from '../../core/api/shard-job.ts';
import { diskSpaceOf } from '../../core/resharding/job/disk-space.ts';
import { within } from '../../runtime/waiting.ts';

export interface DiskEnv {
  /** Bound by the local start only. */
  readonly ROUNDEL_DISK?: Fetcher;
}

/** Less than the driver waits for the Directory. */
const TIMEOUT_MS = 3_000;

export class HostDisk {
  readonly #env: DiskEnv;
  #latest: { readonly disk?: DiskSpace } = {};

  constructor(env: DiskEnv) {
    this.#env = env;
  }

  /**
   * Empty on Cloudflare, and if the space is unknown: a file system that does not report it must not block all jobs. On a
   * busy machine the response may be late. Then the previous one counts, and the late one serves the next call.
   */
  async read(): Promise<{ readonly disk?: DiskSpace }> {
    const service = this.#env.ROUNDEL_DISK;
    // A variable of that name is no service.
    if (typeof service?.fetch === 'function') await within(this.#refresh(service), TIMEOUT_MS);
    return this.#latest;
  }

  async #refresh(service: Fetcher): Promise<void> {
    try {
      const response = await service.fetch('http://disk/');
      if (!response.ok) throw new Error(await response.text());
      const { freeBytes, totalBytes } = await response.json<{ freeBytes: number; totalBytes: number }>();
      this.#latest = totalBytes > 0 ? { disk: diskSpaceOf(freeBytes, totalBytes) } : {};
    } catch (error) {
      this.#latest = {};
      console.warn(`Cannot read the free disk space: ${String(error)}`);
    }
  }
}

// The resize driver: the Durable Object role that moves data between shards when their number changes, a backup is
// restored, or a shard is reset with a survivor's data. The job itself is stored in the Directory (the singleton that
// owns the shard map), which wakes the driver with `remind`; the driver executes it step by step in its alarm. The
// steps' code is loaded at the first alarm, since most deployments never need it.
import type { DriverEnv } from './perform.ts';

export class ResizeDriver {
  readonly #storage: DurableObjectStorage;
  readonly #env: DriverEnv;
  #isRunning = false;
  #isReminded = false;

  constructor(storage: DurableObjectStorage, env: DriverEnv) {
    this.#storage = storage;
    this.#env = env;
  }

  async remind(): Promise<void> {
    this.#isReminded = true;
    if (!this.#isRunning) await this.#storage.setAlarm(Date.now());
  }

  async alarm(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#isReminded = false;
    let atMs: number | null;
    try {
      const { driveShards } = await import('./drive-shards.ts');
      atMs = await driveShards(this.#env);
    } finally {
      this.#isRunning = false;
    }
    // A `remind` call that arrived meanwhile may be about a newer state, so run again at once.
    if (this.#isReminded) await this.#storage.setAlarm(Date.now());
    else if (atMs !== null) await this.#storage.setAlarm(atMs);
  }
}

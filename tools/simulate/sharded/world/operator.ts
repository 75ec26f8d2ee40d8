// The operator of a sharded world, who changes the shards through the admin API while the clients work.
import type { Scene } from './client.ts';
import type { Deployment } from './deployment.ts';
import { type Answer, EDGES, type Sent } from './edges.ts';

const REGIONS = ['enam', 'wnam', 'weur'];
const LOOK_EVERY_MS = 100;

export class Operator {
  readonly #scene: Scene;
  readonly #deployment: Deployment;
  /** Groups of one member are much cheaper to simulate. */
  readonly #replicatedShare: number;

  constructor(scene: Scene, deployment: Deployment) {
    this.#scene = scene;
    this.#deployment = deployment;
    this.#replicatedShare = scene.platform.chance.pick([0, 0, 0.5, 1]);
  }

  /** Chooses the first layout, or starts a change. The answer may be lost. */
  configure(count: number, cacheCount = 1): Promise<Answer | null> {
    const replicas = this.#scene.platform.chance.hits(this.#replicatedShare) ? 3 : 1;
    const cache = { count: cacheCount, replicas: 1, region: 'enam' };
    const shards = { count, replicas, regions: REGIONS.slice(0, replicas), cache };
    return this.#call('PUT', 'config', { body: { shards } });
  }

  /** Resolves when the job has ended. */
  async act(): Promise<void> {
    await this.#resize();
    await this.jobEnded();
  }

  async jobEnded(): Promise<void> {
    while (this.#deployment.job !== null) await this.#scene.platform.sleep(LOOK_EVERY_MS);
  }

  async #resize(): Promise<void> {
    const { platform } = this.#scene;
    const { chance } = platform;
    const others = [1, 2, 2, 3, 4].filter((count) => count !== this.#deployment.serving.length);
    await this.configure(chance.pick(others), chance.hits(0.05) ? 2 : 1);
    if (!chance.hits(0.2)) return;
    await platform.sleep(chance.heavyTailed(150, 4_000));
    await this.#call('DELETE', 'shards/job');
  }

  async #call(method: string, target: string, sent?: Sent): Promise<Answer | null> {
    const { platform, edges } = this.#scene;
    const answer = await edges.admin(platform.chance.below(EDGES), method, target, sent);
    if (answer?.status === 422) throw new Error(`${method} ${target} is refused: ${answer.text}`);
    return answer;
  }
}

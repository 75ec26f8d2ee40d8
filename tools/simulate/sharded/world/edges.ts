// The edges of a sharded world: isolates with the product's own code, each with its own map. One may end at any time.
import { createAdminApi } from '../../../../worker/control-plane/admin-api.ts';
import { loadOperations } from '../../../../worker/control-plane/operations.ts';
import { separateEdge } from '../../../../worker/isolate/compose.ts';
import type { Edge } from '../../../../worker/isolate/edge.ts';
import type { Env } from '../../../../worker/types/env.ts';
import { EDGES_FROM } from '../../engine/network.ts';
import { Actor, type Platform } from '../platform/platform.ts';

const REGIONS = ['enam', 'wnam', 'weur'];
export const EDGES = REGIONS.length;
export const ADMIN_TOKEN = 'simulated';

export interface EdgeCaller {
  readonly edge: Edge;
  readonly context: ExecutionContext;
}

/** The edge has ended without a response. */
export class EdgeGone extends Error {}

export interface AdminResponse {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
}

export interface Sent {
  readonly body?: object;
  readonly headers?: Readonly<Record<string, string>>;
}

interface EdgeInstance {
  readonly actor: Actor;
  /** Its first request builds it. */
  edge?: Edge;
}

// An import during a run would take real time, which no seed can replay.
const api = createAdminApi(await loadOperations());
const context = { waitUntil() {} } as unknown as ExecutionContext;

export class Edges {
  readonly #platform: Platform;
  readonly #env: Env;
  readonly #instances = new Map<number, EdgeInstance>();
  #started = 0;

  constructor(platform: Platform, env: Env) {
    this.#platform = platform;
    this.#env = env;
  }

  /** Call it from outside. */
  serve<T>(index: number, handle: (caller: EdgeCaller) => Promise<T>): Promise<T> {
    const platform = this.#platform;
    return new Promise((resolve, reject) => {
      const instance = this.#instances.get(index) ?? this.#start(index);
      const { actor } = instance;
      const finish = (settle: () => void): void => {
        if (actor.open.delete(fail)) platform.after(platform.outside, 0.1, settle);
      };
      const fail = (): void => finish(() => reject(new EdgeGone()));
      actor.open.add(fail);
      platform.after(actor, 0.1, () => {
        instance.edge ??= separateEdge(this.#env);
        const { edge } = instance;
        if (!edge.shards.caller.isLocated) edge.shards.caller.locate(REGIONS[index] ?? null);
        handle({ edge, context }).then(
          (value) => finish(() => resolve(value)),
          (error) => finish(() => reject(error)),
        );
      });
    });
  }

  /** A call of the admin API. Null if the edge ends meanwhile. */
  async admin(
    index: number,
    method: string,
    target: string,
    { body, headers }: Sent = {},
  ): Promise<AdminResponse | null> {
    const adminResponse = await this.serve(index, async ({ edge }) => {
      const request = new Request(`https://edge.test/_roundel/v1/${target}`, {
        method,
        headers: { authorization: `Bearer ${ADMIN_TOKEN}`, 'content-type': 'application/json', ...headers },
        body: body instanceof Uint8Array ? body : body === undefined ? null : JSON.stringify(body),
      });
      const rawPath = `/v1/${target.split('?')[0]}`;
      const response = await api.fetch(
        request,
        { edge, prefix: '/_roundel', rawPath, requestId: 'r' },
        context,
      );
      return { status: response.status, headers: response.headers, text: await response.text() };
    }).catch((error) => {
      if (error instanceof EdgeGone) return null;
      throw error;
    });
    this.#platform.print(
      () => `>  ${method} ${target}: ${adminResponse?.status} ${adminResponse?.text.slice(0, 600)}`,
    );
    if (adminResponse?.status === 500) throw new Error(`${method} ${target} fails: ${adminResponse.text}`);
    return adminResponse;
  }

  end(index: number): void {
    const actor = this.#instances.get(index)?.actor;
    if (actor === undefined) return;
    this.#platform.print(() => `!  ${actor.name} ends`);
    this.#platform.count('edge ended');
    this.#instances.delete(index);
    actor.end();
  }

  #start(index: number): EdgeInstance {
    const actor = new Actor(`edge${index}.${++this.#started}`, EDGES_FROM + index);
    actor.strike = () => {
      if (!actor.isGone) this.end(index);
    };
    const instance = { actor };
    this.#instances.set(index, instance);
    return instance;
  }
}

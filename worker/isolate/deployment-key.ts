// Derives a key that identifies a deployment by its Durable Object namespaces, so that compose.ts reuses the isolate's
// caches and counters for every `env` of that deployment. The identity of `env` or of a binding would not do: a Worker
// may copy `env` for each request, and tracing libraries wrap a binding anew whenever it is read.
import type { Env } from '../types/env.ts';

/** The text of a DurableObjectId. */
const OBJECT_ID = /^[0-9a-f]{64}$/;

const keys = new WeakMap<object, string>();
let mockCount = 0;

/** The same for environments whose bindings lead to the same Durable Objects. */
export function deploymentKeyOf(env: Env): string {
  return [env.DIRECTORY, env.SHARD_REPLICA, env.HEALTH_MONITOR, env.PURGE_COORDINATOR, env.TELEMETRY]
    .map(keyOfNamespace)
    .join();
}

/** Each namespace gives a name another id. A mock without real ids equals only itself. */
function keyOfNamespace(namespace: DurableObjectNamespace | undefined): string {
  // A missing binding is reported where it is used.
  if (typeof namespace?.idFromName !== 'function') return '';
  let key = keys.get(namespace);
  if (key === undefined) {
    const id = String(namespace.idFromName('directory'));
    key = OBJECT_ID.test(id) ? id : String(++mockCount);
    keys.set(namespace, key);
  }
  return key;
}

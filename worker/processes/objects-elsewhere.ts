// Stand-ins for Durable Object namespaces, for a self-hosted edge in which several processes serve the same port and
// one of them hosts the objects. The rest of the code uses them like any other namespace. Objects in another process
// are called through its gateway, and the configuration that the Directory returns is adapted to the calling process's
// share. workerd creates these bindings by calling the exported functions below ("wrapped" bindings in its schema).
import { configForProcess, type ProcessShare } from '../../core/config/process-share.ts';
import type { SnapshotReply } from '../../durable-objects/interfaces/directory.ts';
import { type CallOutcome, OBJECT_FIELD, type ObjectCall, type ObjectsGateway } from './gateway-protocol.ts';

/** What the product uses of a namespace. */
interface Namespace {
  idFromName(name: string): object;
  get(id: object, options?: object): object;
}

interface FarBinding {
  readonly gateway: ObjectsGateway;
  readonly binding: string;
  /** Set only for the Directory's namespace. */
  readonly part?: ProcessShare;
}

interface NearBinding {
  readonly namespace: Namespace;
  readonly part: ProcessShare;
}

type Method = (...given: readonly unknown[]) => Promise<unknown>;

/** Creates a namespace whose objects are in another process. */
export function far({ gateway, binding, part }: FarBinding): Namespace {
  const idFromName = (name: string) => ({ name });
  const get = (id: object) => {
    const { name } = id as ReturnType<typeof idFromName>;
    return stubOf((method) => {
      if (method === 'fetch') return fetchOf(gateway, binding, name);
      const call: Method = (...given) => callBatched(gateway, { binding, name, method, given });
      return part ? withProcessConfig(part, method, call) : call;
    });
  };
  return { idFromName, get };
}

/** Wraps the Directory's namespace in the process that hosts it. */
export function near({ namespace, part }: NearBinding): Namespace {
  return {
    idFromName: (name) => namespace.idFromName(name),
    get(id, options) {
      const stub = namespace.get(id, options) as Readonly<Record<string, Method>>;
      return stubOf((method) =>
        withProcessConfig(part, method, (...given) => stub[method]?.(...given) as never),
      );
    },
  };
}

/** Lists the bindings to the other processes that serve the same port. */
export const others = (edges: object): readonly unknown[] => Object.values(edges);

function fetchOf(gateway: ObjectsGateway, binding: string, name: string): Method {
  return (...given) => {
    const request = new Request(...(given as ConstructorParameters<typeof Request>)) as Request;
    request.headers.set(OBJECT_FIELD, [binding, name].map(encodeURIComponent).join(' '));
    return gateway.fetch(request);
  };
}

/** An object with every method. It is not thenable, since a stub may be awaited. */
function stubOf(methodOf: (name: string) => Method): object {
  return new Proxy(
    {},
    { get: (_, name) => (typeof name === 'string' && name !== 'then' ? methodOf(name) : undefined) },
  );
}

function withProcessConfig(part: ProcessShare, method: string, call: Method): Method {
  if (method !== 'snapshot') return call;
  return async (...given) => {
    const reply = (await call(...given)) as SnapshotReply;
    return reply.config === null ? reply : { ...reply, config: configForProcess(reply.config, part) };
  };
}

interface PendingCall {
  readonly call: ObjectCall;
  settle(outcome: CallOutcome): void;
}

/** The calls made since the current batch was opened. It is sent in the next microtask. */
let batch: PendingCall[] | null = null;

/**
 * Calls that a request makes synchronously, one after another, are batched: a call to another process costs several
 * times as much as one within.
 */
async function callBatched(gateway: ObjectsGateway, call: ObjectCall): Promise<unknown> {
  const outcome = await new Promise<CallOutcome>((resolve) => {
    const pending: PendingCall = { call, settle: resolve };
    if (batch !== null) {
      batch.push(pending);
      return;
    }
    const all = [pending];
    batch = all;
    queueMicrotask(() => {
      batch = null;
      void sendBatch(gateway, all);
    });
  });
  if ('value' in outcome) return outcome.value;
  const { message, overloaded } = outcome.error;
  throw Object.assign(new Error(message), { overloaded });
}

async function sendBatch(gateway: ObjectsGateway, all: readonly PendingCall[]): Promise<void> {
  try {
    let replies = await gateway.call(all.map(({ call }) => call));
    for (;;) {
      for (const [number, outcome] of replies.answered) all[number]?.settle(outcome);
      const { more } = replies;
      if (more === undefined) return;
      replies = await more().finally(() => more[Symbol.dispose]?.());
    }
  } catch (error) {
    const message = `The Durable Object process is unreachable: ${String(error)}`;
    // Calls that are already settled keep their outcome.
    for (const { settle } of all) settle({ error: { message, overloaded: false } });
  }
}

// The gateway to the Durable Objects of a self-hosted edge with several processes: a Worker in the process that hosts
// the objects, which calls them on behalf of the other processes. It checks no token: only the permissions of its
// socket's folder keep other users out.
import { WorkerEntrypoint } from 'cloudflare:workers';
import {
  type CallReplies,
  NOT_STARTED,
  OBJECT_FIELD,
  type ObjectCall,
  type ObjectsGateway,
} from './gateway-protocol.ts';
import { RunningCalls } from './running-calls.ts';

type Methods = Readonly<Record<string, (...given: readonly unknown[]) => Promise<unknown>>>;

export default class Gateway
  extends WorkerEntrypoint<Readonly<Record<string, DurableObjectNamespace>>>
  implements ObjectsGateway
{
  call(calls: readonly ObjectCall[]): Promise<CallReplies> {
    return new RunningCalls(calls.map((call) => this.#callOne(call))).nextReplies();
  }

  override fetch(request: Request): Promise<Response> {
    const forwarded = new Request(request);
    const [binding = '', name = ''] = (forwarded.headers.get(OBJECT_FIELD) ?? '')
      .split(' ')
      .map(decodeURIComponent);
    forwarded.headers.delete(OBJECT_FIELD);
    return this.#stubOf(binding, name).fetch(forwarded);
  }

  async #callOne({ binding, name, method, given, deadlineAt }: ObjectCall): Promise<unknown> {
    if (Date.now() > deadlineAt) throw new Error(NOT_STARTED);
    const stub = this.#stubOf(binding, name) as unknown as Methods;
    return withoutDispose(await stub[method]?.(...given));
  }

  #stubOf(binding: string, name: string): DurableObjectStub {
    const namespace = this.env[binding];
    if (namespace === undefined) throw new Error(`There are no objects of the kind "${binding}"`);
    return namespace.get(namespace.idFromName(name));
  }
}

/**
 * The runtime gives each reply a dispose method that ends the call. If the reply were passed on with it, the call would
 * stay open until garbage collection.
 */
function withoutDispose(reply: unknown): unknown {
  if (Array.isArray(reply)) return [...reply];
  const isPlain =
    typeof reply === 'object' && reply !== null && Object.getPrototypeOf(reply) === Object.prototype;
  return isPlain ? { ...reply } : reply;
}

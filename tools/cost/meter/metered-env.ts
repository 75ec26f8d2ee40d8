// The Worker's environment as the product gets it. Calls to objects say what caused them. They name their object each
// time, since the meter removes idle objects from memory by force.
import { countAsked } from './account.ts';
import { doing } from './doing.ts';

/** Passed as the last argument of each call. */
export interface Mark {
  readonly meteredCause: string;
}

export const isMark = (value: unknown): value is Mark =>
  typeof value === 'object' && value !== null && 'meteredCause' in value;

type Stub = Readonly<Record<string, (...given: unknown[]) => unknown>>;

const known = new WeakMap<object, object>();

/** The same object for the same `env`: the product uses it as a key for what it made from it. */
export function meteredEnv<E extends object>(env: E): E {
  let metered = known.get(env);
  if (!metered) {
    const bindings = Object.entries(env).map(([name, value]) => [
      name,
      isNamespace(value) ? meteredNamespace(value) : value,
    ]);
    metered = Object.fromEntries(bindings) as object;
    known.set(env, metered);
  }
  return metered as E;
}

const isNamespace = (binding: unknown): binding is DurableObjectNamespace =>
  typeof binding === 'object' && binding !== null && 'idFromName' in binding;

function meteredNamespace(namespace: DurableObjectNamespace) {
  return {
    idFromName: (name: string) => namespace.idFromName(name),
    get: (id: DurableObjectId, options?: DurableObjectNamespaceGetDurableObjectOptions) =>
      new Proxy(
        {},
        {
          get(_, method) {
            // With a `then` method the stub would be taken for a promise.
            if (typeof method !== 'string' || method === 'then') return undefined;
            return (...given: unknown[]) => {
              const stub = namespace.get(id, options) as unknown as Stub;
              const { cause, object } = doing();
              const mark: Mark = { meteredCause: cause ?? causeOf(method, given[0]) };
              if (object === null) countAsked(mark.meteredCause);
              return stub[method]?.(...given, mark);
            };
          },
        },
      ),
  };
}

interface Commands {
  /** For `submit`. */
  readonly requests?: readonly { readonly command?: { readonly type: string } }[];
  /** For `gathered`. */
  readonly ops?: readonly { readonly type: string; readonly command?: { readonly type: string } }[];
}

/** What an edge asks for: the command if the call has one, otherwise the method's name. */
function causeOf(method: string, request: unknown): string {
  const { requests, ops } = (typeof request === 'object' && request !== null ? request : {}) as Commands;
  return requests?.[0]?.command?.type ?? ops?.[0]?.command?.type ?? ops?.[0]?.type ?? method;
}

// The protocol between the processes of a self-hosted edge on one machine. One process hosts the Durable Objects, and
// the others send it batched calls through a gateway Worker (objects-gateway.ts; the client is objects-elsewhere.ts).

/** One call of an object's method. */
export interface ObjectCall {
  /** The binding of the object's class, such as "SHARD_REPLICA". */
  readonly binding: string;
  readonly name: string;
  readonly method: string;
  readonly given: readonly unknown[];
  /** Epoch ms after which its caller has given up, so that it must not start. */
  readonly deadlineAt: number;
}

/** Beside the platform's own options of a stub, which ignores this one. */
export interface StubOptions {
  /** How long from now the caller waits for the call to start. */
  readonly deadlineMs?: number;
}

export const NOT_STARTED = 'The Durable Object process is too slow: the call has not started by its deadline';

export type CallOutcome =
  | { readonly value: unknown }
  | { readonly error: { readonly message: string; readonly overloaded: boolean } };

export interface CallReplies {
  /** Outcomes by the index of the call. Each call appears once. */
  readonly answered: readonly (readonly [call: number, outcome: CallOutcome])[];
  /**
   * Returns the replies to the remaining calls; absent if there are none. It arrives as a stub, which holds the call
   * open.
   */
  readonly more?: (() => Promise<CallReplies>) & Partial<Disposable>;
}

export interface ObjectsGateway {
  call(calls: readonly ObjectCall[]): Promise<CallReplies>;
  /** For an object's own `fetch`, by which WebSockets are opened. `OBJECT_FIELD` names the object. */
  fetch(request: Request): Promise<Response>;
}

/** A header with the URL-encoded name of the binding, a space, and the URL-encoded name of the object. */
export const OBJECT_FIELD = 'roundel-object';

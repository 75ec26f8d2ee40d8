// Fault injection: the faults of each Durable Object. The objects and the tests in this isolate share the table.

export type Fault =
  /** Every call fails before it executes, as in a network partition. */
  | { readonly type: 'unreachable' }
  /** Every call is refused, as Cloudflare does when an object's queue is too long. */
  | { readonly type: 'overloaded' }
  /** Every call executes after a delay. */
  | { readonly type: 'delayed'; readonly delayMs: number }
  /** Every call executes, but its reply is lost. */
  | { readonly type: 'answer-lost' };

export interface FaultRule {
  readonly fault: Fault;
  /** The methods that are affected, or null for all. */
  readonly methods: readonly string[] | null;
  /** The number of calls that are still affected, or null for all until the fault is cleared. */
  callsLeft: number | null;
}

/** Keyed by object id. */
const rules = new Map<string, FaultRule>();

export function setFault(
  objectId: string,
  fault: Fault,
  { methods = null, calls = null }: { methods?: readonly string[] | null; calls?: number | null } = {},
): void {
  rules.set(objectId, { fault, methods, callsLeft: calls });
}

export function clearFault(objectId: string): void {
  rules.delete(objectId);
}

export function clearFaults(): void {
  rules.clear();
}

/** Executes the call, subject to the object's injected fault, if any. */
export async function callWithFaults<T>(
  objectId: string,
  method: string,
  call: () => Promise<T>,
): Promise<T> {
  const rule = rules.get(objectId);
  if (rule === undefined || !(rule.methods?.includes(method) ?? true) || rule.callsLeft === 0) return call();
  if (rule.callsLeft !== null) rule.callsLeft -= 1;
  const { fault } = rule;
  switch (fault.type) {
    case 'unreachable':
      throw networkError();
    case 'overloaded':
      throw Object.assign(new Error('Durable Object is overloaded.'), { overloaded: true });
    case 'delayed':
      await new Promise((resolve) => setTimeout(resolve, fault.delayMs));
      return call();
    case 'answer-lost':
      await call();
      throw networkError();
  }
}

function networkError(): Error {
  return Object.assign(new Error('Network connection lost.'), { retryable: true });
}

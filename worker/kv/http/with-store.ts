// Helpers for the key-value HTTP endpoints: opens the `KvStore` that a request addresses, and turns unsuccessful
// outcomes into HTTP errors.
import type { Call } from '../../api/operation.ts';
import { Problem } from '../../api/problem.ts';
import { inSession } from '../../api/session.ts';
import { kvAddress } from '../store/kv-address.ts';
import { KvStore, type StoreOptions } from '../store/kv-store.ts';
import { type Done, type KeyOutcome, withEtag } from '../store/kv-writes.ts';

/** Handles a call with the store that its path and query name, in the client's session. */
export function withStore(
  call: Call<Omit<StoreOptions, 'session'>, unknown>,
  handle: (store: KvStore, key: string) => Promise<Response>,
): Promise<Response> {
  return inSession(call.request, (session) => {
    const { namespace = '', key = '' } = 'key' in call.path ? kvAddress(call.path) : call.path;
    const { group, consistency } = call.query;
    return handle(new KvStore(call, namespace, { group, consistency, session }), key);
  });
}

/**
 * Returns the problem for an operation that was declined or failed. After `outcome-unknown`, a write may still have
 * happened.
 */
export function refusalOf(outcome: Exclude<KeyOutcome, Done>, { namespace }: KvStore, key: string): Problem {
  if (outcome.type === 'failed') return outcome.problem;
  if (outcome.type === 'absent') {
    return new Problem('not-found', `Key ${JSON.stringify(key)} not found in namespace "${namespace}"`);
  }
  const detail = outcome.etag === null ? 'Key not found' : `The current ETag is "${outcome.etag}"`;
  return new Problem('precondition-failed', detail, withEtag(outcome.etag));
}

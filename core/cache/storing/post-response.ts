// Decides whether the response to a POST may be stored as the new content of its URL (RFC 9110 §9.3.3): "only cacheable
// when they include explicit freshness information … and a Content-Location header field that has the same value as the
// POST's target URI". Then it "can be reused to satisfy a later GET or HEAD request", never a POST.
//
// The caller gets its fill token (the permission to store) before the POST, since the responses to two POSTs may arrive
// in another order than they took effect. One command purges the URL and stores the response, so it can be stored only
// if its body arrived together with its headers: a purge must not wait for a body.
import { fieldLines } from '../../http/fields.ts';
import { resolveReference } from '../../http/url/resolve-reference.ts';
import { parseTarget, type Target } from '../../http/url/target.ts';
import type { CachePolicy } from '../policy.ts';
import { decideStorable, type Exchange, type Storable } from './storable.ts';

/** These describe the POST's own body, not the response to a GET. */
const POST_BODY_FIELDS = new Set(['content-length', 'content-type', 'content-encoding', 'range']);

/**
 * A storable response goes under the key of `target`. `request.fields` are the headers as the origin got them.
 * O(fields).
 */
export function decidePostStorable(exchange: Exchange, target: Target, policy: CachePolicy): Storable {
  const { request, response, receivedAt } = exchange;
  const isSuccess = response.status >= 200 && response.status <= 299;
  if (request.method !== 'POST' || !isSuccess || !isContentOf(target, exchange)) {
    return { type: 'not-stored', reason: 'method' };
  }
  // It is evaluated like the response to a GET, but only by its own headers.
  const fields = request.fields.filter(([name]) => !POST_BODY_FIELDS.has(name));
  const explicit = { ...policy, heuristics: false, defaultTtlSeconds: 0, statusTtlSeconds: {} };
  const decision = decideStorable({ ...exchange, request: { ...request, method: 'GET', fields } }, explicit);
  if (decision.type === 'not-stored' || decision.stored.freshUntilAt > receivedAt) return decision;
  return { type: 'not-stored', reason: 'no-freshness' };
}

/** RFC 9110 §8.7: "the same as the target URI (after conversion to absolute form)". */
function isContentOf(target: Target, { response }: Exchange): boolean {
  const lines = fieldLines(response.fields, 'content-location');
  const resolved = lines.length === 1 ? resolveReference(target, lines[0] ?? '') : null;
  const named = resolved === null ? null : parseTarget(resolved);
  return named?.type === 'target' && named.canonicalUrl === target.canonicalUrl;
}

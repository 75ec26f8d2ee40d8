// Decides whether a request that a backend may have received can be retried or hedged. A request that seems to have
// failed may have been carried out, so only requests that do no harm twice are repeated (RFC 9110 §9.2.2), and only if
// they can be sent again unchanged.
import { type Fields, fieldValue } from '../../http/fields.ts';
import { isIdempotent } from '../../http/methods.ts';

/** Why a request is sent only once: its method (without an Idempotency-Key) or its body. */
export type NotRepeatable = 'not-idempotent' | 'body-too-large' | 'body-of-unknown-length' | 'body-of-a-get';

export interface RepeatableInput {
  readonly method: string;
  readonly fields: Fields;
  readonly hasBody: boolean;
  /** Length of the body by Content-Length. */
  readonly bodyBytes: number | null;
  /** Longest body that is kept for a repetition. */
  readonly bodyBytesMax: number;
}

/** Null if it may be repeated. O(1) for idempotent methods without a body. */
export function whyNotRepeatable(input: RepeatableInput): NotRepeatable | null {
  const { method, fields, hasBody, bodyBytes, bodyBytesMax } = input;
  // The origin recognizes the repetition by this header (draft-ietf-httpapi-idempotency-key-header).
  if (!isIdempotent(method) && !fieldValue(fields, 'idempotency-key')) return 'not-idempotent';
  if (!hasBody) return null;
  // No runtime can create such a request, so only the original one can be passed on.
  if (method === 'GET' || method === 'HEAD') return 'body-of-a-get';
  if (bodyBytes === null) return 'body-of-unknown-length';
  return bodyBytes > bodyBytesMax ? 'body-too-large' : null;
}

// Measures whose time passes while a long body is uploaded to an origin. Only the origin's time counts for the
// attempt: a slow client is not cut off, and a silent one has as long as a silent origin.

import type { TimeLimit } from '../../../runtime/waiting.ts';
import { bodyBytesOf, isBodyOfGet, type OriginBody } from '../origin/origin-message.ts';
import { observedBody } from '../origin/send-body.ts';
import { fieldsOf } from '../request/headers.ts';
import type { RequestContext } from '../request/request-context.ts';

export interface Upload {
  readonly body: OriginBody;
  /** Why the time was over, if the client caused it; null otherwise. */
  timeoutReason(): string | null;
  /** Whether the client owes the next piece. */
  awaitsClient(): boolean;
  /** The body's length is unknown, and it has a limit. */
  readonly mayBeTruncated: boolean;
  /** Whether the body was cut because it has outgrown `request.bodyBytesMax`. */
  isTooLarge(): boolean;
  /** When the origin took the last piece; epoch ms. */
  takenAt(): number;
  /** Call when the response headers have come, or the attempt has ended. */
  end(): void;
}

/**
 * `limitMs` is the origin's time. It begins again with each piece, and stands still while the client is awaited,
 * which has `idleMs`. null for a body that is in memory, or that can only be sent with its own request.
 */
export function trackUpload(
  { edge, request, bodyBytesMax, state }: RequestContext,
  body: OriginBody,
  limit: TimeLimit,
  { limitMs, idleMs }: { readonly limitMs: number; readonly idleMs: number },
  controller: AbortController,
): Upload | null {
  if (!(body instanceof ReadableStream) || isBodyOfGet(request, body)) return null;
  let awaited: 'client' | 'origin' = 'client';
  let isBroken = false;
  let isTooLarge = false;
  let hasEnded = false;
  let takenAt = edge.now();
  const lengthBytes = bodyBytesOf(fieldsOf(request.headers));
  const watched = observedBody(body, lengthBytes, {
    onWaitFor(who) {
      if (hasEnded) return;
      awaited = who;
      takenAt = edge.now();
      limit.reset(who === 'client' ? idleMs : limitMs);
    },
    onBroken() {
      isBroken = true;
      controller.abort();
    },
    allows(bytes) {
      isTooLarge = bodyBytesMax !== null && bytes > bodyBytesMax;
      if (isTooLarge) controller.abort();
      return !isTooLarge;
    },
  });
  state.releaseBody = watched.release;
  return {
    body: watched.body,
    mayBeTruncated: lengthBytes === null && bodyBytesMax !== null,
    timeoutReason() {
      if (isBroken) return 'the client aborted the request body';
      return awaited === 'client' ? `the client sent no request body data for ${idleMs} ms` : null;
    },
    awaitsClient: () => awaited === 'client' && !isBroken,
    isTooLarge: () => isTooLarge,
    takenAt: () => takenAt,
    end() {
      hasEnded = true;
    },
  };
}

// Applies timeouts and the size limit while a long request body is streamed to an origin. Only time spent waiting for
// the origin counts against the attempt: a slow client is not aborted, and a stalled one gets the same idle timeout as
// a stalled origin.

import type { Release } from '../../../runtime/linger.ts';
import type { TimeLimit } from '../../../runtime/waiting.ts';
import { isBodyOfGet, type OriginBody } from '../origin/origin-message.ts';
import { streamedBodyOf } from '../origin/streamed-body.ts';
import type { RequestContext } from '../request/request-context.ts';
import { stageState } from '../request/stage-state.ts';

const releases = stageState<Release>();

/** Undefined unless the request's body is streamed to an origin. */
export const releaseOfUpload = releases.get;

export interface Upload {
  readonly body: OriginBody;
  /** Describes the timeout if the client caused it; null otherwise. */
  timeoutReason(): string | null;
  /** True if the body's length is unknown and a size limit applies, so that it may be aborted midway. */
  readonly mayBeTruncated: boolean;
  /** Whether the body was aborted because it exceeded `request.bodyBytesMax`. */
  isTooLarge(): boolean;
  /** When the origin took the last piece; epoch ms. */
  takenAt(): number;
  /** Call when the response headers have come, or the attempt has ended. */
  end(): void;
}

/**
 * `limitMs` is the origin's timeout. It restarts with each chunk, and is suspended while waiting for the client, which
 * has `idleMs`. Returns null for a body that is in memory, or that can only be sent with its own request.
 */
export function trackUpload(
  { edge, request, bodyBytesMax, state }: RequestContext,
  body: OriginBody,
  limit: TimeLimit,
  { limitMs, idleMs }: { readonly limitMs: number; readonly idleMs: number },
  controller: AbortController,
): Upload | null {
  if (!(body instanceof ReadableStream)) return null;
  const { client } = state;
  client.upload = 'running';
  if (isBodyOfGet(request, body)) return null;
  let isTooLarge = false;
  let hasEnded = false;
  let takenAt = edge.now();
  const streamed = streamedBodyOf(body, request);
  const abort = (): void => {
    client.upload = 'aborted';
    controller.abort();
  };
  streamed.observer = {
    onWaitFor(who) {
      client.uploadAwaitedSince = who === 'client' ? edge.now() : null;
      if (hasEnded) return;
      takenAt = edge.now();
      limit.reset(who === 'client' ? idleMs : limitMs);
    },
    onSent() {
      client.upload = 'sent';
    },
    onBroken: abort,
    allows(bytes) {
      isTooLarge = bodyBytesMax !== null && bytes > bodyBytesMax;
      if (isTooLarge) abort();
      return !isTooLarge;
    },
  };
  releases.set(state, streamed.release);
  return {
    body,
    mayBeTruncated: streamed.lengthBytes === null && bodyBytesMax !== null,
    timeoutReason() {
      if (client.upload === 'aborted') return 'the client aborted the request body';
      return client.uploadAwaitedSince === null
        ? null
        : `the client sent no request body data for ${idleMs} ms`;
    },
    isTooLarge: () => isTooLarge,
    takenAt: () => takenAt,
    end() {
      hasEnded = true;
    },
  };
}

// Streams the body of a backend's response to the client, and reports to the backend's record how that has ended.
import { idleLimitMs } from '../../../core/support/limits/idle-limit.ts';
import type { OriginResult } from '../attempts/make-attempt.ts';
import { recordLastByte } from '../diagnostics/diagnose-request.ts';
import type { BodyFault } from '../health/record-outcome.ts';
import { isBodyComplete } from '../origin/first-bytes.ts';
import { hasNoContent } from '../origin/origin-message.ts';
import type { RequestContext } from '../request/request-context.ts';
import type { BodyEnd, BufferOptions } from '../streaming/body-source.ts';
import { pipeBody } from '../streaming/pipe-body.ts';
import type { Recipient } from '../streaming/recipient.ts';
import { relayBody, relayComplete } from '../streaming/relay-body.ts';

/** What the cache wants of a body that passes. */
interface BodyTap {
  /** Set if the body is buffered. */
  readonly keep: BufferOptions | null;
  readonly onEnd?: (end: BodyEnd) => Promise<void> | undefined;
}

const NO_TAP: BodyTap = { keep: null };

/** Returns the body for the client's response. */
export function streamBody(
  ctx: RequestContext,
  origin: OriginResult,
  recipientOf: (ctx: RequestContext, origin: OriginResult, idleMs: number) => Recipient,
  tap = NO_TAP,
): BodyInit | null {
  const { request, edge } = ctx;
  const { response, pool, done } = origin;
  if (response.webSocket) {
    // The runtime connects both ends of a WebSocket, and does not report when they close.
    done();
    return null;
  }
  const { keep } = tap;
  const headersAt = edge.now();
  const onEnd = (end: BodyEnd): Promise<void> | undefined => {
    done(bodyFault(end, response.bodyBytes));
    recordLastByte(ctx, response, headersAt);
    return tap.onEnd?.(end);
  };
  if (response.body === null || request.method === 'HEAD' || hasNoContent(response.status)) {
    relayComplete({ keep, onEnd }, new Uint8Array(0), ctx);
    return null;
  }
  const { timeouts } = pool.config;
  const isUntimed = timeouts.idleMs === 0 && keep === null;
  const options = {
    body: response.body,
    lengthBytes: response.bodyBytes,
    keep,
    first: origin.first,
    idleMs: isUntimed ? null : idleLimitMs(timeouts),
    now: edge.now,
    onEnd,
  };
  const client = recipientOf(ctx, origin, idleLimitMs(timeouts));
  const isPiped = isUntimed && response.body === response.pipeable && !isBodyComplete(response, origin.first);
  // A drain must be able to write into an event stream.
  return isPiped && client.eventStream === undefined ? pipeBody(options, client) : relayBody(options, client);
}

/**
 * How a body's end counts against the backend. A stream of unknown length, such as server-sent events, may be silent.
 */
function bodyFault(end: BodyEnd, lengthBytes: number | null): BodyFault | undefined {
  if (end.type === 'complete' || end.reason === 'client-left') return undefined;
  if (end.reason !== 'origin-silent') return 'broken';
  return lengthBytes === null ? undefined : 'silent';
}

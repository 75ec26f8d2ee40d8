// Turns a scenario's reply into the origin's response, and checks a visitor's response against a reply.
import type { OriginRequest, Reply } from '../scenario.ts';

/** More than `maxObjectBytes` of the route `files`. */
const BYTES = 2_000;

function render({ status, headers: own, content }: Reply, request: OriginRequest) {
  const etag = `"${content}"`;
  const { range, 'if-range': ifRange = etag, 'if-none-match': tags } = request.headers;
  const whole = ''.padEnd(BYTES, `${content} `);
  const headers = {
    'content-type': 'text/html',
    ...(status === 200 && { etag, 'accept-ranges': 'bytes' }),
    ...own,
  };
  if (status === 200 && tags?.includes(etag)) return { status: 304, headers, body: null };
  const [, first, last] = (status === 200 && ifRange === etag && range?.match(/^bytes=(\d+)-(\d*)$/)) || [];
  const body = whole.slice(Number(first ?? 0), Number(last || BYTES) + 1);
  const part = first && { 'content-range': `bytes ${first}-${Number(first) + body.length - 1}/${BYTES}` };
  return {
    status: part ? 206 : status,
    headers: { ...headers, ...part, 'content-length': `${body.length}` },
    body: request.method === 'HEAD' ? null : body,
  };
}

export function responseOf(reply: Reply, request: OriginRequest): Response {
  const { body, ...init } = render(reply, request);
  return new Response(body, init);
}

/** Returns null if the response is the one that the origin would make of the reply. */
export function differenceOf(
  response: Response,
  body: string,
  reply: Reply,
  request: OriginRequest,
): string | null {
  const right = render(reply, request);
  const etag = response.headers.get('etag') ?? undefined;
  if (response.status === right.status && etag === right.headers.etag && body === (right.body ?? ''))
    return null;
  return `${response.status} with ${body.length} bytes of ${etag ?? body.slice(0, 80)}, not ${right.status} of "${reply.content}"`;
}

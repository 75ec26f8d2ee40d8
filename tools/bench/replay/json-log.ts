// Reads a JSON object of an access log, with the field names that servers usually have.
import { isJsonObject } from '../../../core/config/values/json.ts';
import type { Fields } from '../../../core/http/fields.ts';
import { withoutPort } from '../../../core/http/ip.ts';
import { durationIn } from './log-duration.ts';
import { timeOf } from './log-time.ts';
import { innerLine } from './log-wrappers.ts';
import { REQUEST_LINE, type ReadLine, unescaped } from './raw-request.ts';

/** The last name in most lists is Traefik's or Cloudflare's (Logpush). */
const NAMES = {
  clientIp: [
    'clientIp',
    'client_ip',
    'remote_addr',
    'remoteAddr',
    'remote_ip',
    'client',
    'ip',
    'ClientHost',
    'ClientIP',
  ],
  host: ['host', 'http_host', 'vhost', 'server_name', 'RequestHost', 'ClientRequestHost'],
  scheme: ['scheme', 'RequestScheme', 'ClientRequestScheme'],
  method: ['method', 'request_method', 'RequestMethod', 'ClientRequestMethod'],
  url: ['url', 'request_uri', 'uri', 'path', 'target', 'RequestPath', 'ClientRequestURI'],
  status: ['status', 'status_code', 'DownstreamStatus', 'EdgeResponseStatus'],
  bytes: ['bytes', 'body_bytes_sent', 'bytes_sent', 'size', 'DownstreamContentSize', 'EdgeResponseBytes'],
  time: [
    'time',
    'ts',
    'timestamp',
    '@timestamp',
    'time_iso8601',
    'time_local',
    'msec',
    'StartUTC',
    'EdgeStartTimestamp',
  ],
  request: ['request'],
  userAgent: ['user_agent', 'userAgent', 'http_user_agent', 'request_User-Agent', 'ClientRequestUserAgent'],
} as const;

/** The lines for `--help`. */
export const JSON_NAMES = [
  ...(['url', 'clientIp', 'host', 'scheme', 'method', 'status', 'bytes', 'time', 'userAgent'] as const).map(
    (name) => NAMES[name].join(' | '),
  ),
  'headers (an object); request ("GET /path HTTP/1.1", or an object with some of these, as Caddy writes)',
];

/** `readInner` reads a line that the object contains as text. */
export function ofJsonText(line: string, readInner: (line: string) => ReadLine): ReadLine {
  try {
    return ofObject(JSON.parse(line), readInner);
  } catch {
    // By default, nginx escapes as in its plain logs, which is not valid JSON.
    try {
      const read = ofObject(JSON.parse(line.replace(/\\x(?=[0-9A-Fa-f]{2})/g, '\\\\x')), readInner);
      return read === null || typeof read === 'string' ? read : { ...read, url: unescaped(read.url) };
    } catch {
      return 'is not JSON';
    }
  }
}

export function ofObject(given: unknown, readInner: (line: string) => ReadLine): ReadLine {
  if (!isJsonObject(given)) return 'is no JSON object';
  const value = isJsonObject(given.request) ? { ...given, ...given.request, request: undefined } : given;
  const get = (names: readonly string[]): string => {
    const found = names.map((name) => value[name]).find((one) => one !== undefined && one !== null);
    const text = typeof found === 'string' || typeof found === 'number' ? String(found).trim() : '';
    return text === '-' ? '' : text;
  };
  const parts = REQUEST_LINE.exec(get(NAMES.request));
  const url = get(NAMES.url) || parts?.[2] || '';
  if (url === '') {
    if (get(NAMES.request) !== '') return null;
    const inner = innerLine(given);
    return inner === null ? `has no "${NAMES.url.join('", "')}" or "request"` : readInner(inner);
  }
  const status = wholeNumber(get(NAMES.status));
  const bytes = wholeNumber(get(NAMES.bytes));
  if (status === null || (status !== 0 && (status < 100 || status > 999))) {
    return 'has a "status" that is none';
  }
  if (bytes === null) return 'has a "bytes" that is not an integer';
  const fields = ofHeaders(value.headers);
  if (fields === null) return 'has "headers" that are not an object of texts';
  const agent = get(NAMES.userAgent);
  const scheme = get(NAMES.scheme).toLowerCase();
  // Other programs log a `duration` in other units than Caddy does, and that of an event stream is the client's choice.
  const isTimed =
    isJsonObject(value.resp_headers) && !/event-stream/.test(`${value.resp_headers['Content-Type']}`);
  return {
    clientIp: withoutPort(get(NAMES.clientIp).replace(/,.*/, '')),
    host: get(NAMES.host),
    scheme: scheme === 'http' || scheme === 'https' ? scheme : isJsonObject(value.tls) ? 'https' : null,
    // Some programs log the method in lower case, but no client sends it so.
    method: (get(NAMES.method) || parts?.[1] || 'GET').toUpperCase(),
    url,
    status,
    bytes,
    fields: agent === '' ? fields : [...fields, ['user-agent', agent]],
    at: timeOf(get(NAMES.time)),
    duration: durationIn(isTimed ? value : { ...value, duration: undefined }, bytes),
    ...('requestId' in value &&
      'attempts' in value && {
        own: {
          cache: get(['cache']),
          backend: get(['backend']),
          sampleRatio: Number(get(['sampleRatio']) || 1),
        },
      }),
  };
}

/** 0 if the text is empty. Programs for tables write whole numbers as `200.0`. */
function wholeNumber(text: string): number | null {
  if (text === '') return 0;
  return /^\d{1,15}(?:\.0)?$/.test(text) ? Number(text) : null;
}

/** Several lines with the same name may be an array. */
function ofHeaders(headers: unknown): Fields | null {
  if (headers === undefined || headers === null) return [];
  if (!isJsonObject(headers)) return null;
  const lines = Object.entries(headers).flatMap(([name, value]) =>
    (Array.isArray(value) ? value : [value]).map((one: unknown) => [name.toLowerCase(), one] as const),
  );
  return lines.every((line): line is readonly [string, string] => typeof line[1] === 'string') ? lines : null;
}

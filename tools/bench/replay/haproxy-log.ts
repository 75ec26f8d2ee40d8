// Parses a line of HAProxy's HTTP log (`option httplog` or `httpslog`; section 8.2.3 of its configuration manual).
// Captured headers are ignored, because the log does not name them.
import { parseIp } from '../../../core/http/ip.ts';
import { durationIn } from './log-duration.ts';
import { timeOf } from './log-time.ts';
import { ofBytes, REQUEST_LINE, type ReadLine } from './raw-request.ts';

/** client:port [time] */
const START = String.raw`^(\S+):\d+ \[(\d\d/\w{3}/\d{4}:\d\d:\d\d:\d\d)\.(\d{3})\] `;
/**
 * frontend backend/server timers status bytes, two cookies, termination state, connections, queues, {captures} and
 * "request". A line that is cut at HAProxy's limit, 1,024 bytes by default, lacks the closing quote.
 */
const REQUEST = new RegExp(
  String.raw`${START}(\S+) \S+ (?:[+-]?\d+/){3}([+-]?\d+)/[+-]?\d+ (-1|\d+) \+?(\d+) \S+ \S+ \S{4} [\d/+]+ [\d/]+ (?:\{[^}]*\} ){0,2}"([^"]*)`,
);
/** The same log gets failed handshakes, changes of state and, in a container, the messages of the process. */
const OTHER_EVENT = new RegExp(
  String.raw`${START}[^\s/]+/\S+: |^(?:Proxy \S+ (?:started|stopped)|(?:Backup )?Server \S+/\S+ |(?:Health|Agent) check for |backend \S+ has no server|(?:Stopping|Pausing) (?:frontend|backend|proxy) |\[(?:NOTICE|WARNING|ALERT)\] )`,
);

/** Undefined if the line is not HAProxy's. */
export function ofHaproxy(line: string): ReadLine | undefined {
  const match = REQUEST.exec(line);
  if (!match) return OTHER_EVENT.test(line) ? null : undefined;
  const [, client = '', time = '', ms = '', frontend = '', Tr, status = '', bytes = '', request = ''] = match;
  const parts = REQUEST_LINE.exec(request.replace(/ (?:H[TP/\d.]*)?$/, ''));
  if (!parts) return null;
  // The time is local and has no zone. Only the differences between times matter to a replay.
  const second = timeOf(`${time} +0000`);
  return {
    clientIp: parseIp(client) === null ? '' : client,
    host: '',
    // A tilde marks TLS. Without it, TLS may have ended at a proxy in front.
    scheme: frontend.endsWith('~') ? 'https' : null,
    at: second === null ? null : second + Number(ms),
    method: parts[1] ?? '',
    url: decoded(parts[2] ?? ''),
    // The status is -1 if the client left before the response.
    status: Math.max(0, Number(status)),
    // HAProxy counts the headers too.
    bytes: Number(bytes),
    fields: [],
    duration: durationIn({ Tr }, Number(bytes)),
  };
}

/** HAProxy writes quotes, "#" and bytes that are not printable ASCII as `#22`. */
const decoded = (text: string): string =>
  text.replace(/(?:#[0-9A-F]{2})+/g, (bytes) => ofBytes(Buffer.from(bytes.replaceAll('#', ''), 'hex')));

// Recognizes and removes hop-by-hop headers, which belong to a single connection (RFC 9110 §7.6.1). They are neither
// forwarded nor stored, in either direction, and the runtime does not remove them.
import { listMembers } from './field-syntax.ts';
import { type Fields, fieldLines } from './fields.ts';

const HOP_BY_HOP = new Set([
  'connection',
  'keep-alive',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
  'http2-settings',
]);

/** The usual value of Connection, whose only option is hop-by-hop anyway. */
const KEEP_ALIVE = new Set(['keep-alive', 'Keep-Alive']);
const NONE: ReadonlySet<string> = new Set();

/** True whatever the message's Connection header says. Proxy-* headers are for the next proxy only. */
export function isHopByHop(name: string): boolean {
  return HOP_BY_HOP.has(name) || name.startsWith('proxy-');
}

/** RFC 9110 §7.6.1: the names in Connection, in lower case. Empty if it contains only "keep-alive". */
export function connectionOptions(fields: Fields): ReadonlySet<string> {
  const lines = fieldLines(fields, 'connection');
  const [only = ''] = lines;
  // True for nearly every connection.
  if (lines.length === 0 || (lines.length === 1 && KEEP_ALIVE.has(only))) return NONE;
  const options = new Set<string>();
  for (const line of lines) {
    for (const member of listMembers(line)) options.add(member.toLowerCase());
  }
  return options;
}

/** Returns the end-to-end headers, in order, without those in `alsoRemoved`. O(n). */
export function withoutHopByHop(fields: Fields, alsoRemoved: ReadonlySet<string> = NONE): Fields {
  const options = connectionOptions(fields);
  return fields.filter(([name]) => !isHopByHop(name) && !options.has(name) && !alsoRemoved.has(name));
}

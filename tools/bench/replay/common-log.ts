// Parses a line of the common or combined log format, possibly with the virtual host or a list of addresses in front.
import { parseIp, withoutPort } from '../../../core/http/ip.ts';
import { durationIn } from './log-duration.ts';
import { timeOf } from './log-time.ts';
import { REQUEST_LINE, type ReadLine, unescaped } from './raw-request.ts';

/** who [time] "request" status bytes, and in the combined format also "referer" "agent". */
const LINE =
  /^(.*?) ?\[([^\][]{0,64})\] "((?:[^"\\]|\\.)*)" (\d{3}|-) (\d+|-)(?: "((?:[^"\\]|\\.)*)" "((?:[^"\\]|\\.)*)")?/;
/** Durations without a name, after those fields: HAProxy's, Traefik's, nginx's for its own response, and its others. */
const UNNAMED =
  /^ \d+ \d+ (?:"[^"]*" ){3}(?:-?\d+ ){3}(?<Tr>\d+) |[^-]" (?<request_duration_in_ms>\d+)ms$| "?0\.000"?(?: \[[^\]]*\]){0,2} "?(?<urt>-)| "?(?<request_time>\d{1,5}\.\d{3})"?(?: (?!"?-)|$)/;
const NAMED = /\b(\w+)="?([^\s"]*)/g;
const HOST = /^[\w-]+(?:\.[\w-]+)*\.?(?::\d+)?$/;

export function ofCommon(line: string): ReadLine {
  const match = LINE.exec(line);
  if (!match) return 'is neither in the common or HAProxy log format nor a JSON object';
  const [, front = '', time = '', request = '', status = '', bytes = '', referer = '-', agent = '-'] = match;
  const parts = REQUEST_LINE.exec(request);
  if (!parts) return null;
  const fields = Object.entries({ referer, 'user-agent': agent }).filter(
    ([, value]) => value !== '-' && value !== '',
  );
  const rest = line.slice(match[0].length);
  const named = Object.fromEntries(Array.from(rest.matchAll(NAMED), ([, name, value]) => [name, value]));
  return {
    ...whoIn(front),
    scheme: null,
    at: timeOf(time),
    method: parts[1] ?? '',
    url: unescaped(parts[2] ?? ''),
    status: Number(status) || 0,
    bytes: Number(bytes) || 0,
    fields: fields.map(([name, value]) => [name, unescaped(value)]),
    duration: durationIn({ ...UNNAMED.exec(rest)?.groups, ...named }, Number(bytes)),
  };
}

const isAddress = (word: string | undefined): boolean =>
  word !== undefined && parseIp(withoutPort(word)) !== null;

/**
 * [host] client identity user. The client may be a list from X-Forwarded-For, whose first entry counts. A user's name
 * may contain spaces.
 */
function whoIn(front: string): { readonly clientIp: string; readonly host: string } {
  const words = front.replaceAll('"', '').replace(/, */g, ', ').split(' ').filter(Boolean);
  const isListed = (at: number) => words[at]?.endsWith(',') === true;
  const bare = words.map((word) => word.replace(/,$/, ''));
  const first = bare.findIndex(isAddress);
  if (first === -1) {
    // These are names instead of addresses. If there are four words, the first is the virtual host, or a user's name
    // contains a space.
    const [host = '', client = ''] = bare;
    if (bare.length < 4 || client === '-') return { clientIp: known(host), host: '' };
    return { clientIp: client, host: known(host) };
  }
  // The virtual host may be an address too. Then two addresses stand side by side.
  const at = !isListed(first) && isAddress(bare[first + 1]) ? first + 1 : first;
  const before = words[at - 1] ?? '';
  const isHost = at > first || HOST.test(before);
  return { clientIp: withoutPort(bare[at] ?? ''), host: isHost ? known(before) : '' };
}

const known = (name: string): string => (name === '-' ? '' : name);

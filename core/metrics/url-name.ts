// The name under which telemetry lists a URL. Holders of the read token see it, so it has no values that may be secret.
import { redactQueryValues } from '../access-log/access-line.ts';
import { isListed } from '../glob.ts';
import { boundedName } from './heavy-hitters.ts';

/**
 * Beyond what the access log removes, this drops path parameters' values (`;jsessionid=…`) and query parameters without
 * `=`, which may be tokens. `loggedNames`: `accessLog.query`.
 */
export function urlNameOf(url: string, loggedNames: readonly string[]): string {
  const redacted = redactQueryValues(url, loggedNames);
  const mark = redacted.indexOf('?');
  const fullPath = mark === -1 ? redacted : redacted.slice(0, mark);
  const path = fullPath.includes(';') ? fullPath.replaceAll(/(;[^;/=]*=)[^;/]*/g, '$1') : fullPath;
  if (mark === -1) return boundedName(path);
  const parts = redacted.slice(mark + 1).split('&');
  const query = parts.map((part) =>
    part === '' || part.includes('=') || isListed(loggedNames, part) ? part : '…',
  );
  return boundedName(`${path}?${query.join('&')}`);
}

// Warns about access rules that admit nobody, or fewer clients than they list.
import { parseNetwork } from '../../http/ip.ts';
import type { Route } from '../schema/schema.ts';
import type { Path, ReportIssue } from '../values/refuse.ts';
import { warnAboutKeySources } from './name-warnings.ts';

/** `path` leads to the route. O(n log n) for n addresses. */
export function warnAboutAccess(
  { allow, deny, basicAuth, rateLimit }: Route,
  path: Path,
  warn: ReportIssue,
): void {
  if (allow?.length === 0) {
    warn([...path, 'allow'], 'is empty, so the route rejects all clients: every request gets 403');
  }
  if (allow && deny) warnAboutDenied(allow, deny, [...path, 'allow'], warn);
  if (basicAuth && Object.keys(basicAuth.users).length === 0) {
    warn(
      [...path, 'basicAuth', 'users'],
      'is empty, so the route rejects all clients: every request gets 401',
    );
  }
  if (!rateLimit) return;
  warnAboutKeySources(rateLimit.key, [...path, 'rateLimit', 'key'], warn);
  const index = rateLimit.key.findIndex((source) => source.toLowerCase() === 'header:authorization');
  if (basicAuth && index !== -1) {
    warn([...path, 'rateLimit', 'key', index], 'has no effect: `basicAuth` removes this header');
  }
}

/** Catches nginx's `allow 10.0.0.0/8; deny all;`. Sorted by their bits, networks follow those that contain them. */
function warnAboutDenied(
  allow: readonly string[],
  deny: readonly string[],
  path: Path,
  warn: ReportIssue,
): void {
  const networks = [...deny, ...allow]
    .map((text, index) => ({ text, bits: prefixOf(text), allowIndex: index - deny.length }))
    .sort((a, b) => Number(a.bits > b.bits) - Number(a.bits < b.bits));
  let denied: (typeof networks)[number] | undefined;
  for (const network of networks) {
    if (denied && !network.bits.startsWith(denied.bits)) denied = undefined;
    if (network.allowIndex < 0) denied ??= network;
    else if (denied) {
      warn(
        [...path, network.allowIndex],
        `has no effect: "${denied.text}" in \`deny\` covers it, and \`deny\` wins`,
      );
    }
  }
}

function prefixOf(text: string): string {
  const { address = [], prefixBits = 0 } = parseNetwork(text) ?? {};
  return address
    .map((group) => group.toString(2).padStart(16, '0'))
    .join('')
    .slice(0, prefixBits);
}

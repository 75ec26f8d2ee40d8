// Validates a backend's `tlsServerName`: it is refused where there is no TLS handshake to use it in, and gets a warning
// where the platform ignores it.

import type { Config } from '../schema/schema.ts';
import { getOwn } from '../values/json.ts';
import type { Path, ReportIssue } from '../values/refuse.ts';

/** `path` leads to the list. O(backends). */
export function checkServerNames(backends: readonly unknown[], path: Path, refuse: ReportIssue): void {
  backends.forEach((backend, index) => {
    if (getOwn(backend, 'tlsServerName') === undefined) return;
    const at = [...path, index, 'tlsServerName'];
    const url = getOwn(backend, 'url');
    if (typeof url === 'string' && /^http:/i.test(url)) refuse(at, 'needs an https `url`');
    else if (getOwn(backend, 'binding') !== undefined)
      refuse(at, 'cannot be combined with `binding`, which makes its own connections');
  });
}

/**
 * Cloudflare's network ignores the `expectedServerHostname` of `startTls`, which workerd follows
 * (https://github.com/cloudflare/workerd/issues/6903). `env`: the Worker's bindings. O(backends).
 */
export function warnAboutServerNames({ pools }: Config, env: object, warn: ReportIssue): void {
  if ('ROUNDEL_ONE_MACHINE' in env) return;
  for (const [name, { backends }] of Object.entries(pools)) {
    const index = backends.findIndex(({ tlsServerName }) => tlsServerName !== undefined);
    if (index === -1) continue;
    warn(
      ['pools', name, 'backends', index, 'tlsServerName'],
      'works only when self-hosted: Cloudflare ignores it, so put a DNS name that the certificate covers in `url`',
    );
  }
}

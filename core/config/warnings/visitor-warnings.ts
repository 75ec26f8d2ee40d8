// Warns about routes that depend on the client's scheme or IP address: an https redirect that lacks `match.schemes`,
// and a route that lacks `trustedProxies` although another route has them.
import { plainRedirectOf } from '../routing/self-redirect.ts';
import type { Route } from '../schema/schema.ts';
import type { ReportIssue } from '../values/refuse.ts';

const SAME_URL_BY_HTTPS = /^https:\/\/\{host\}\{path\}(?:\??\{query\})?$/;

/** O(routes). */
export function warnAboutVisitors(routes: readonly Route[], warn: ReportIssue): void {
  const proxied = routes.find(({ request }) => request.trustedProxies.length > 0);
  for (const [index, route] of routes.entries()) {
    const { schemes, clients, headers, methods } = route.match;
    const isToHttps = SAME_URL_BY_HTTPS.test(plainRedirectOf(route) ?? '');
    const isOnlyRead = methods.length > 0 && methods.every((method) => /^(?:GET|HEAD)$/i.test(method));
    // A condition on X-Forwarded-Proto does the same as `schemes`.
    if (isToHttps && !schemes && !headers && !isOnlyRead) {
      warn(
        ['routes', index, 'match'],
        'also redirects a POST that came by https, to its own URL: add "schemes": ["http"]',
      );
    }
    if (
      proxied &&
      route.request.trustedProxies.length === 0 &&
      (schemes || clients || (isToHttps && !headers))
    ) {
      warn(
        ['routes', index, 'request', 'trustedProxies'],
        `is empty, unlike that of "${proxied.id}": behind a proxy, this route ` +
          `matches on the proxy's ${clients ? 'address' : 'scheme'}`,
      );
    }
  }
}

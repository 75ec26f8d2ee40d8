// Warns about fixed responses and error pages that are never sent, or not as their author expects.
import { errorPageFor } from '../../site-rules/error-pages.ts';
import { defaultStatus, REDIRECTS, type ResponseTemplate } from '../../site-rules/fixed-response.ts';
import { fillsBodyOf, HOSTNAME, isPlaceholder } from '../../site-rules/placeholders.ts';
import { grantsTtl } from '../../site-rules/response-headers.ts';
import type { Route } from '../schema/schema.ts';
import type { Path, ReportIssue } from '../values/refuse.ts';
import { warnAboutWildcard } from './name-warnings.ts';

/**
 * The statuses that the edge itself may respond with once a request has a route, besides those of a body limit (413)
 * and of `rateLimit.status`.
 */
const EDGE_STATUSES = [401, 403, 429, 500, 502, 503, 504];
/** Without `${name}` and `{{name}}`, which belong to scripts and client-side templates. */
const IN_BRACES = /(?<![${])\{[a-z][\w.-]{0,64}\}/gi;
const NGINX_VARIABLE = /\$(?:\d|(?:host|scheme|uri|args|is_args|query_string|request_uri|server_name)\b)/;

/** The most wildcards in any host pattern, and in any path pattern. */
type Wildcards = Readonly<Record<string, number>>;

/** `path` leads to the route. O(size of it). */
export function warnAboutResponses(route: Route, path: Path, warn: ReportIssue): void {
  const { match, respond, errorPages = {}, rateLimit, request } = route;
  const maxWildcards = (globs: readonly string[]) =>
    Math.max(0, ...globs.map((glob) => glob.split('*').length - 1));
  const wildcards = { host: maxWildcards(match.hosts), path: maxWildcards(match.paths) };
  if (respond) {
    warnAboutUnusedWithRespond(route, path, warn);
    warnAboutStatus(respond, respond.status ?? defaultStatus(respond.headers), [...path, 'respond'], warn);
    warnAboutTemplate(respond, wildcards, [...path, 'respond'], warn);
  }
  if (errorPages.origin === true && Object.keys(errorPages).length === 1) {
    warn([...path, 'errorPages', 'origin'], 'has no effect: there are no pages');
  }
  for (const [key, page] of Object.entries(errorPages)) {
    if (typeof page !== 'object') continue;
    const pagePath = [...path, 'errorPages', key];
    const status = Number(key.replace('xx', '00'));
    const isOfEdge =
      key.endsWith('xx') ||
      EDGE_STATUSES.includes(status) ||
      status === rateLimit?.status ||
      (status < 500 && route.forwardAuth !== undefined) ||
      (status === 413 && request.bodyBytesMax !== undefined);
    if (!isOfEdge && !respond && errorPageFor(errorPages, status, true) === null) {
      warn(pagePath, `is never used: to replace an origin's ${key}, set "origin": true`);
    }
    warnAboutStatus(page, page.status ?? status, pagePath, warn);
    warnAboutTemplate(page, wildcards, pagePath, warn);
  }
}

/** For each setting that takes effect only when the route forwards a request: whether it is set. */
export function forwardingSettingsOf(route: Route): Record<string, boolean> {
  const { request, cache, errorPages = {} } = route;
  const mayRefuse = route.allow ?? route.deny ?? route.basicAuth ?? route.forwardAuth ?? route.rateLimit;
  return {
    'cache.enabled': cache.enabled,
    'request.setHeaders': Object.keys(request.setHeaders).length > 0,
    'request.removeHeaders': request.removeHeaders.length > 0,
    'request.removeCookies': request.removeCookies !== undefined,
    'request.keepCookies': request.keepCookies !== undefined,
    'request.removeQuery': request.removeQuery !== undefined,
    'request.bodyBytesMax': request.bodyBytesMax !== undefined,
    'request.stripPathPrefix': request.stripPathPrefix !== '',
    'request.addPathPrefix': request.addPathPrefix !== '',
    errorPages: !mayRefuse && Object.keys(errorPages).length > 0,
  };
}

function warnAboutUnusedWithRespond(route: Route, path: Path, warn: ReportIssue): void {
  for (const [name, isSet] of Object.entries(forwardingSettingsOf(route))) {
    if (isSet) warn([...path, ...name.split('.')], 'has no effect on a route with `respond`');
  }
  const isError = (route.respond?.status ?? 0) >= 400;
  const replaced = new Set(
    Object.entries(route.response.setHeaders)
      .filter(
        ([name, value]) => !(isError && typeof value === 'string' && grantsTtl(name.toLowerCase(), value, 0)),
      )
      .map(([name]) => name.toLowerCase()),
  );
  for (const name of Object.keys(route.respond?.headers ?? {})) {
    if (!replaced.has(name.toLowerCase())) continue;
    warn([...path, 'respond', 'headers', name], 'has no effect: `response.setHeaders` replaces it');
  }
}

function warnAboutStatus(template: ResponseTemplate, status: number, path: Path, warn: ReportIssue): void {
  const hasLocation = headerOf(template, 'location') !== undefined;
  if (!hasLocation && REDIRECTS.includes(status)) {
    warn([...path, 'headers'], `has no Location: status ${status} redirects nowhere`);
  } else if (hasLocation && (status === 200 || status >= 400)) {
    warn([...path, 'status'], 'is not a redirect status such as 302: clients ignore the Location');
  }
  if (status === 205 && template.body !== '')
    warn([...path, 'body'], 'cannot be sent: status 205 has no body');
}

function warnAboutTemplate(
  template: ResponseTemplate,
  wildcards: Wildcards,
  path: Path,
  warn: ReportIssue,
): void {
  const check = (text: string, textPath: Path): void => {
    const [, kind = '', wildcardNumber = 0] = /^\{(host|path)\.(\d)\}$/.exec(text) ?? [];
    if (!isPlaceholder(text)) warn(textPath, `sends "${text}" literally: it is not a placeholder`);
    else if (Number(wildcardNumber) > (wildcards[kind] ?? 0)) {
      warn(textPath, `leaves "${text}" empty: no pattern in \`match.${kind}s\` has that many "*"`);
    }
  };
  for (const [name, value] of Object.entries(template.headers)) {
    const headerPath = [...path, 'headers', name];
    warnAboutWildcard(name, headerPath, warn);
    for (const text of new Set(value.match(IN_BRACES))) check(text, headerPath);
    const variable = name.toLowerCase() === 'location' && NGINX_VARIABLE.exec(value)?.[0];
    if (variable) check(variable, headerPath);
  }
  const type = headerOf(template, 'content-type') ?? 'text/plain';
  const isFilled = fillsBodyOf(type);
  const mayBeCode = !isFilled || /javascript/i.test(type) || /<script/i.test(template.body);
  for (const text of new Set(template.body.match(IN_BRACES))) {
    if (mayBeCode && (text === HOSTNAME || !isPlaceholder(text))) continue;
    if (text === HOSTNAME) warn([...path, 'body'], `sends "${text}" literally: only headers have it`);
    else if (isFilled) check(text, [...path, 'body']);
    else warn([...path, 'body'], `sends "${text}" literally: this Content-Type has no placeholders`);
  }
}

function headerOf({ headers }: ResponseTemplate, wanted: string): string | undefined {
  return Object.entries(headers).find(([name]) => name.toLowerCase() === wanted)?.[1];
}

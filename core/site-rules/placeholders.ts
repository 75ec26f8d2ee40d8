// Fills placeholders such as `{path}` in a route's fixed responses and error pages. Their values come from clients, so
// each is encoded for its context: it cannot end a header, open a tag, or redirect to another site.
import { hostnameOf, type Target } from '../http/url/target.ts';

export interface PlaceholderValues {
  readonly target: Target;
  readonly requestId: string;
  readonly status: number;
  /** What each `*` of the matching host and path pattern stood for. */
  readonly hostParts: readonly string[];
  readonly pathParts: readonly string[];
}

const PLACEHOLDER = /\{(host|hostname|path|query|scheme|url|id|status|(?:host|path)\.[1-9])\}/g;
/** Not filled in bodies, where it is more likely part of a script. */
export const HOSTNAME = '{hostname}';
/** `{path}` begins with a slash. */
const AUTHORITY = /^(?:https?|\{scheme\}):\/\/(?:(?!\{path\})[^/?#])*/;

/** `text` includes the braces. */
export function isPlaceholder(text: string): boolean {
  return text.match(PLACEHOLDER)?.[0] === text;
}

export function fillsBodyOf(contentType: string): boolean {
  return encoderFor(contentType) !== null;
}

/**
 * Returns why clients could make this Location template lead to a site that it does not name, or null if it is safe.
 */
export function locationProblem(template: string): string | null {
  if (!/^(?:https?:\/\/|\{scheme\}:\/\/|\{url\}|\{path\}|\/(?!\/))/.test(template)) {
    return 'must begin with "https://", "http://", "{scheme}://", "/", "{path}" or "{url}"';
  }
  const authority = AUTHORITY.exec(template)?.[0] ?? '';
  if (!/\{path\.\d\}|\{query\}|\{url\}/.test(authority)) return null;
  return 'must have a "/" between the host and the first part of the path, or the part could change the host';
}

/** The address that a redirect leads to. */
export function fillLocation(template: string, values: PlaceholderValues): string {
  // Browsers take "//x" for another host.
  return filledUrl(template, values).replace(/^\/{2,}/, '/');
}

/** Ends within a query parameter whose value is itself a URL, as in `?next={path}`. */
const IN_NESTED_URL = /[?&][^&=]*=(?:\/|%2f|https?(?::|%3a)|\{(?:scheme|path|url)\})[^&]*$/i;

function filledUrl(template: string, values: PlaceholderValues): string {
  let made = '';
  let end = 0;
  for (const { 0: text, 1: name = '', index } of template.matchAll(PLACEHOLDER)) {
    made += template.slice(end, index);
    end = index + text.length;
    const value = placeholderValue(name, values);
    const isInQuery = made.includes('?');
    const isNested = isInQuery && IN_NESTED_URL.test(template.slice(0, end));
    const isParameterValue = isInQuery && (isNested || template[index - 1] === '=');
    if (name === 'query' && !isParameterValue && !made.includes('#')) made = withQuery(made, value.slice(1));
    else if (isInQuery) made += name.startsWith('path.') && !isNested ? encodedOnce(value) : encoded(value);
    else if (value.startsWith('/') && made.endsWith('/')) made += value.replace(/^\/+/, '');
    else made += value;
    // The separator of further parameters depends on whether the request had a query.
    if ((name === 'query' || name === 'url') && !isParameterValue && /[?&]/.test(template.charAt(end))) {
      made += made.includes('?') ? '&' : '?';
      end++;
    }
  }
  return ascii(made + template.slice(end));
}

/** `query` is without its "?". */
function withQuery(url: string, query: string): string {
  const base = url.replace(/[?&]$/, '');
  return query === '' ? base : `${base}${base.includes('?') ? '&' : '?'}${query}`;
}

/** Fills a header other than Location. */
export function fillHeader(template: string, values: PlaceholderValues): string {
  return template.replace(PLACEHOLDER, (_, name: string) => ascii(placeholderValue(name, values)));
}

/** Placeholders are filled in HTML, XML, JSON, JavaScript and plain text. Other types stay as they are. */
export function fillBody(template: string, contentType: string, values: PlaceholderValues): string {
  const encode = encoderFor(contentType);
  if (encode === null) return template;
  return template.replace(PLACEHOLDER, (text, name: string) =>
    text === HOSTNAME ? text : encode(placeholderValue(name, values)),
  );
}

function encoderFor(contentType: string): ((text: string) => string) | null {
  const type = contentType.split(';', 1)[0]?.trim().toLowerCase() ?? '';
  if (/[/+](?:html|xml)$/.test(type)) return asMarkup;
  if (/[/+](?:json|javascript)$/.test(type)) return inJsonText;
  return type === 'text/plain' ? (text) => text : null;
}

/** Safe in text, in attributes with and without quotes, and in scripts. */
function asMarkup(text: string): string {
  return text.replace(/[^A-Za-z0-9/:._~-]/gu, (character) => `&#${character.codePointAt(0)};`);
}

/** Inside the quotes of a string. */
function inJsonText(text: string): string {
  return JSON.stringify(text)
    .slice(1, -1)
    .replace(
      /[<>&'\u2028\u2029]/g,
      (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
    );
}

/** JSON can hold halves of characters, which no URL has. */
function encoded(text: string): string {
  return encodeURIComponent(text.replace(/\p{Cs}/gu, '\ufffd'));
}

/** For a part of the path, whose escapes stay as they are. */
function encodedOnce(text: string): string {
  return encoded(text).replace(/%25(?=[\da-f]{2})/gi, '%');
}

export function ascii(text: string): string {
  return text.replace(/[^\x21-\x7e]+/g, encoded);
}

function placeholderValue(
  name: string,
  { target, requestId, status, hostParts, pathParts }: PlaceholderValues,
): string {
  switch (name) {
    case 'host':
      return target.host;
    case 'hostname':
      return hostnameOf(target.host);
    case 'path':
      return target.path;
    case 'query':
      return target.query;
    case 'scheme':
      return target.scheme;
    case 'url':
      return target.canonicalUrl;
    case 'id':
      return requestId;
    case 'status':
      return String(status);
    default: {
      const [kind, index] = name.split('.');
      return (kind === 'host' ? hostParts : pathParts)[Number(index) - 1] ?? '';
    }
  }
}

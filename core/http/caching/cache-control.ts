// Parses Cache-Control (RFC 9111 §5.2): strictly where it permits something, generously where it forbids. Only a
// well-formed directive makes a response fresh or public, but "private" and similar ones count in any spelling that
// contains the name.
import { splitOutsideQuotes, TOKEN_CHARACTERS } from '../field-syntax.ts';
import { type Fields, fieldValue } from '../fields.ts';

export interface CacheControl {
  /** Arguments by directive name in lower case, in order of appearance. Null = no argument. */
  readonly directives: ReadonlyMap<string, readonly (Argument | null)[]>;
  /**
   * Words in members that are not valid directives (`private=`, `max-age=5 private`, an open quote). They can only
   * forbid.
   */
  readonly malformedWords: ReadonlySet<string>;
}

export interface Argument {
  /** Without quotes and escapes. */
  readonly text: string;
  readonly quoted: boolean;
}

/** RFC 9111 §1.2.2: larger values count as this, 2^31 s. */
export const DELTA_SECONDS_MAX = 2_147_483_648;

const DIRECTIVE = new RegExp(
  `^([${TOKEN_CHARACTERS}]+)(?:=(?:([${TOKEN_CHARACTERS}]+)|"((?:[^"\\\\]|\\\\.)*)"))?$`,
);
const WORDS = new RegExp(`[${TOKEN_CHARACTERS}]+`, 'g');

/** The result for a message without the header. */
export const NO_CACHE_CONTROL: CacheControl = { directives: new Map(), malformedWords: new Set() };

/** Never throws. O(n). */
export function parseCacheControl(fields: Fields): CacheControl {
  const text = fieldValue(fields, 'cache-control');
  if (text === undefined) return NO_CACHE_CONTROL;
  const directives = new Map<string, (Argument | null)[]>();
  const malformedWords = new Set<string>();
  for (const member of splitOutsideQuotes(text, ',')) {
    if (member === '') continue;
    const match = DIRECTIVE.exec(member);
    if (match === null) {
      for (const word of member.match(WORDS) ?? []) malformedWords.add(word.toLowerCase());
      continue;
    }
    const name = (match[1] ?? '').toLowerCase();
    const list = directives.get(name) ?? [];
    list.push(argumentOf(match[2], match[3]));
    directives.set(name, list);
  }
  return { directives, malformedWords };
}

function argumentOf(token: string | undefined, quoted: string | undefined): Argument | null {
  if (token !== undefined) return { text: token, quoted: false };
  if (quoted !== undefined) return { text: quoted.replace(/\\(.)/g, '$1'), quoted: true };
  return null;
}

/** True if the directive is present and well-formed, whatever its argument. For directives that permit something. */
export function hasDirective(cacheControl: CacheControl, name: string): boolean {
  return cacheControl.directives.has(name);
}

/** True if the name appears at all. For directives that forbid something. */
export function namesDirective(cacheControl: CacheControl, name: string): boolean {
  return cacheControl.directives.has(name) || cacheControl.malformedWords.has(name);
}

/**
 * The seconds of a directive, 0 to DELTA_SECONDS_MAX, or null if it is absent. RFC 9111 §4.2.1: the lowest of several
 * values counts (docs/reference/http.md), and an argument that is not a number means stale, so it counts as 0.
 */
export function directiveSeconds(cacheControl: CacheControl, name: string): number | null {
  const argumentsOfName = cacheControl.directives.get(name);
  // A malformed directive (`max-age =60`) gives no lifetime, but shows that one was meant: stale is the safe reading.
  if (argumentsOfName === undefined) return cacheControl.malformedWords.has(name) ? 0 : null;
  return Math.min(...argumentsOfName.map((argument) => deltaSeconds(argument?.text ?? '')));
}

/** RFC 9111 §1.2.2 delta-seconds. RFC 9111 §5.2: as a token or as a quoted string. */
function deltaSeconds(text: string): number {
  return /^\d+$/.test(text) ? Math.min(Number(text), DELTA_SECONDS_MAX) : 0;
}

/**
 * RFC 9111 §5.2.2.4, §5.2.2.7: the headers to which `private` or `no-cache` is limited. `all` if it applies to the
 * whole response, null if it is absent. Only a quoted, non-empty list of header names limits it.
 */
export function limitedTo(cacheControl: CacheControl, name: string): 'all' | readonly string[] | null {
  if (cacheControl.malformedWords.has(name)) return 'all';
  const argumentsOfName = cacheControl.directives.get(name);
  if (argumentsOfName === undefined) return null;
  const names: string[] = [];
  for (const argument of argumentsOfName) {
    if (argument === null || !argument.quoted) return 'all';
    const listed = splitOutsideQuotes(argument.text, ',').filter((member) => member !== '');
    if (listed.length === 0 || !listed.every((member) => FIELD_NAME.test(member))) return 'all';
    names.push(...listed.map((member) => member.toLowerCase()));
  }
  return names;
}

const FIELD_NAME = new RegExp(`^[${TOKEN_CHARACTERS}]+$`);

// Decides why a response from an origin will not be a cache hit next time, and finds the header that is to blame. An
// ordinary miss, whose response is stored and fresh, has no reason.
import { namesDirective } from '../http/caching/cache-control.ts';
import { responseControl } from '../http/caching/targeted-control.ts';
import { type Fields, fieldLines, fieldValue } from '../http/fields.ts';
import { isNotCachedReason, type NotCachedReason } from './not-cached-reasons.ts';
import type { CachePolicy } from './policy.ts';
import type { Credentials } from './request-credentials.ts';
import { HEURISTICALLY_CACHEABLE } from './statuses.ts';
import type { StoredResponse } from './stored-response.ts';

export interface MissDiagnosis {
  readonly reason: NotCachedReason;
  /** A header line, without values that may be secret. */
  readonly header: string | null;
}

export interface MissSeen {
  /** Why the lookup was not a hit. */
  readonly lookupReason: string | null;
  /** Why the response is not stored; null if it is. */
  readonly notStored: string | null;
  readonly stored: StoredResponse | null;
  readonly response: { readonly status: number; readonly fields: Fields };
  readonly request: { readonly fields: Fields; readonly credentials: Credentials };
}

const HEADER_CHARACTERS_MAX = 200;

/** O(fields). */
export function diagnoseMiss(seen: MissSeen, policy: CachePolicy): MissDiagnosis | null {
  const reason = reasonOf(seen, policy);
  if (reason === null) return null;
  const header = headerOf(reason, seen, policy);
  const isLong = header !== null && header.length > HEADER_CHARACTERS_MAX;
  return { reason, header: isLong ? `${header.slice(0, HEADER_CHARACTERS_MAX - 1)}…` : header };
}

function reasonOf(seen: MissSeen, policy: CachePolicy): NotCachedReason | null {
  const { lookupReason, notStored, stored, response } = seen;
  // The origin has confirmed the client's own copy, which says nothing about the response.
  if (notStored === 'status' && response.status === 304) return null;
  if (notStored === 'no-freshness' && !HEURISTICALLY_CACHEABLE.has(response.status)) return 'status';
  if (notStored !== null && isNotCachedReason(notStored)) return notStored;
  if (stored !== null && (stored.alwaysValidate || stored.freshUntilAt <= stored.receivedAt)) {
    if (namesDirective(responseControl(stored.fields, policy.targetedFields).control, 'no-cache'))
      return 'no-cache';
    const refreshSeconds = stored.staleWhileRevalidateSeconds ?? policy.staleWhileRevalidateSeconds;
    // Within this window a stale response is a hit.
    if (stored.alwaysValidate || stored.neverStale || refreshSeconds === 0) return 'always-revalidated';
  }
  switch (lookupReason) {
    case 'request-max-age':
    case 'request-min-fresh':
      return 'request-no-cache';
    case 'vary-miss':
      return stored?.vary.some(([name]) => name !== 'accept-encoding') ? 'vary' : null;
    // The response that has replaced the stored one decides.
    case 'no-cache':
      return null;
    default:
      return lookupReason !== null && isNotCachedReason(lookupReason) ? lookupReason : null;
  }
}

function headerOf(
  reason: NotCachedReason,
  { request, response }: MissSeen,
  policy: CachePolicy,
): string | null {
  const { fields } = response;
  switch (reason) {
    case 'no-freshness':
    case 'always-revalidated':
    case 'no-cache':
    case 'no-store':
    case 'private':
    case 'status-not-understood':
      return lineOf(fields, responseControl(fields, policy.targetedFields).header, 'expires');
    case 'stale-on-arrival':
      return lineOf(fields, 'age', 'date');
    case 'set-cookie':
      return cookieLine('set-cookie', fieldLines(fields, 'set-cookie'));
    case 'cookie':
      return cookieLine(
        'cookie',
        fieldLines(request.fields, 'cookie').flatMap((line) => line.split(';')),
      );
    case 'authorization':
      return 'authorization: …';
    case 'credentials':
      return request.credentials.headers.map((name) => `${name}: …`).join(', ') || null;
    case 'vary':
    case 'vary-star':
    case 'vary-undecodable':
      return lineOf(fields, 'vary');
    case 'fields-undecodable':
      return `${fields.find(([, value]) => value.includes('\ufffd'))?.[0]}: …`;
    case 'status':
      return `status ${response.status}`;
    case 'event-stream':
      return lineOf(fields, 'content-type');
    case 'too-large':
      return lineOf(fields, 'content-range', 'content-length');
    case 'content-range':
      return lineOf(fields, 'content-range');
    case 'platform-cache':
      return lineOf(fields, 'cf-cache-status');
    case 'request-no-store':
    case 'request-no-cache':
      return lineOf(request.fields, 'cache-control', 'pragma');
    default:
      return null;
  }
}

/** The first of these headers that is present. */
function lineOf(fields: Fields, ...names: readonly string[]): string | null {
  const name = names.find((one) => fieldValue(fields, one) !== undefined);
  return name === undefined ? null : `${name}: ${fieldValue(fields, name)}`;
}

/** A cookie without `=` is a value without a name (RFC 6265bis §5.6). */
function cookieLine(header: string, cookies: readonly string[]): string {
  const names = cookies.map((cookie) => /^[^=;]*=/.exec(cookie)?.[0].trim() ?? '');
  return `${header}: ${names.map((name) => `${name}…`).join('; ')}`;
}

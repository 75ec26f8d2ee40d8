// What backends have answered for a URL while it worked. The status weighs the URL's failures by that, and tells a
// backend that lacks its pages from one that is asked for pages that never existed.
import { type Fields, fieldValue } from '../../http/fields.ts';
import { isSafe } from '../../http/methods.ts';

export interface UrlRecord {
  /** It has taken a write, served HTML, or served HTML that is for one visitor only. */
  workedAs?: readonly ('write' | 'page' | 'private-page')[];
  /** The backends that have served it, and those that have answered 404, as `POOL/BACKEND`. */
  servedBy?: readonly string[];
  missingAt?: readonly string[];
}

/** Every URL of the stored summaries has these lists. */
const LENGTHS_MAX = { workedAs: 3, servedBy: 2, missingAt: 8 } as const;

/** A browser renders a response without a type too. */
export const isPage = (fields: Fields): boolean =>
  /^\s*(text\/html|application\/xhtml)/i.test(fieldValue(fields, 'content-type') ?? 'text/html');

/** Null if the response says nothing about its URL. */
export function recordOfResponse(
  method: string,
  { status, fields }: { readonly status: number; readonly fields: Fields },
  backend: string,
): UrlRecord | null {
  if (status === 404) return { missingAt: [backend] };
  if (!isSafe(method)) return status < 400 ? { workedAs: ['write'], servedBy: [backend] } : null;
  if (method === 'OPTIONS' || !(status < 300 || status === 304)) return null;
  if (status !== 200 || !isPage(fields)) return { servedBy: [backend] };
  const isPrivate = /\b(private|no-store)\b/i.test(fieldValue(fields, 'cache-control') ?? '');
  return { workedAs: [isPrivate ? 'private-page' : 'page'], servedBy: [backend] };
}

export function addRecord(into: UrlRecord, { workedAs, servedBy, missingAt }: UrlRecord): void {
  if (workedAs) into.workedAs = union(into.workedAs, workedAs, LENGTHS_MAX.workedAs);
  if (servedBy) into.servedBy = union(into.servedBy, servedBy, LENGTHS_MAX.servedBy);
  if (missingAt) into.missingAt = union(into.missingAt, missingAt, LENGTHS_MAX.missingAt);
}

const union = <T>(known: readonly T[] | undefined, added: readonly T[], max: number): readonly T[] =>
  known && (known.length >= max || added.every((one) => known.includes(one)))
    ? known
    : [...new Set([...(known ?? []), ...added])].slice(0, max);

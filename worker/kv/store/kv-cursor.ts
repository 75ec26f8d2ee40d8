// Cursors of listings. A cursor is opaque to clients, and valid only for the listing that it came from.
import { invalid } from '../../api/problem.ts';

/** Base64url of a JSON list: version, namespace, prefix, and the last name of the page. */
const VERSION = 1;
const CURSOR_LENGTH_MAX = 4_096;

export function encodeCursor(namespace: string, prefix: string, name: string): string {
  const bytes = new TextEncoder().encode(JSON.stringify([VERSION, namespace, prefix, name]));
  return btoa(String.fromCharCode(...bytes))
    .replaceAll('+', '-')
    .replaceAll('/', '_')
    .replace(/=+$/, '');
}

/** The last name before a cursor's page. Throws 422 unless the cursor is of this listing: clients can send any text. */
export function nameIn(cursor: string, namespace: string, prefix: string): string {
  const [version, ofNamespace, ofPrefix, name, ...rest] = partsOf(cursor) ?? [];
  const isCursor = version === VERSION && typeof name === 'string' && rest.length === 0;
  if (isCursor && ofNamespace === namespace && ofPrefix === prefix && name.startsWith(prefix)) return name;
  const why = isCursor ? ': this one is for another namespace, prefix or grouping' : '';
  throw invalid([{ path: 'cursor', message: `must be a cursor of this listing${why}` }]);
}

function partsOf(cursor: string): unknown[] | null {
  if (cursor.length > CURSOR_LENGTH_MAX || !/^[A-Za-z0-9_-]+$/.test(cursor)) return null;
  try {
    const text = atob(cursor.replaceAll('-', '+').replaceAll('_', '/'));
    const bytes = Uint8Array.from(text, (character) => character.charCodeAt(0));
    const value: unknown = JSON.parse(
      new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes),
    );
    return Array.isArray(value) ? value : null;
  } catch {
    return null;
  }
}

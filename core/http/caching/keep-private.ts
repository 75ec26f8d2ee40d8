// Rewrites the caching headers of a response that is meant for one client, so that shared caches between the edge and
// the client do not store it (RFC 9111 §7.3).

/** The part of the runtime's `Headers` that is used. */
export interface EditableHeaders {
  get(name: string): string | null;
  set(name: string, value: string): void;
  append(name: string, value: string): void;
  delete(name: string): void;
  keys(): Iterable<string>;
}

/** Cache-Control, its targeted forms (RFC 9213), and their predecessors. `name` is in lower case. */
export const isControl = (name: string): boolean =>
  /(?:^|-)cache-control$|^(?:surrogate|edge)-control$/.test(name);

export const DIRECTIVE = /(?:"[^"]*"|[^,])+/g;
const OF_SHARING = /^(?:public|s-maxage)\b/i;
const OF_CDN_TTL = /^(?:public|s-maxage|max-age|cache-maxage|!no-store)\b/i;

/** Browsers keep their TTL. A CDN that finds a header of its own ignores Cache-Control, so those change too. */
export function keepPrivate(headers: EditableHeaders): void {
  for (const name of new Set(['cache-control', ...[...headers.keys()].filter(isControl)])) {
    const all = headers.get(name)?.match(DIRECTIVE) ?? [];
    const dropped = name === 'cache-control' ? OF_SHARING : OF_CDN_TTL;
    const kept = all.map((one) => one.trim()).filter((one) => one !== '' && !dropped.test(one));
    // Surrogate-Control and Edge-Control have no `private`.
    const word = name.endsWith('cache-control') ? 'private' : 'no-store';
    const isAlreadyPrivate = kept.some((one) => [word, 'no-store'].includes(one.toLowerCase()));
    headers.set(name, (isAlreadyPrivate ? kept : [...kept, word]).join(', '));
  }
}

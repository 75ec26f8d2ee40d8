// Builds and parses the storage keys of everything that a shard stores: cached responses and key-value entries. A key
// contains the kind and, for key-value data, the namespace and the optional key group (keys that share a shard). Parts
// have their length in front, so no choice of names can make two keys equal.

export const NAMESPACE = /^[a-z0-9-]{1,64}$/;
export const NAMESPACE_MESSAGE = 'must be 1–64 of a–z, 0–9 and "-"';

/** Key of a cached URL, under which its variants are stored. `canonicalUrl` comes from core/cache/cache-key. */
export function httpEntryKey(canonicalUrl: string): string {
  return `h${canonicalUrl.length}:${canonicalUrl}`;
}

/**
 * The storage key of one key-value entry. `scope` is its namespace, or what `kvScope` makes of a namespace and a key
 * group.
 */
export function kvEntryKey(scope: string, key: string): string {
  return `k${scope.length}:${scope}${key.length}:${key}`;
}

/** No namespace has this character. */
const GROUP_MARK = '\0';

/**
 * The scope of a key: its namespace and key group, or the namespace alone. The entries of one key group lie in one
 * shard, and have keys of their own.
 */
export function kvScope(namespace: string, group: string | undefined): string {
  return group === undefined ? namespace : namespace + GROUP_MARK + group;
}

/** The reverse of `kvScope`. */
export function splitKvScope(scope: string): { readonly namespace: string; readonly group?: string } {
  const mark = scope.indexOf(GROUP_MARK);
  return mark < 0 ? { namespace: scope } : { namespace: scope.slice(0, mark), group: scope.slice(mark + 1) };
}

/** The part of a key that decides its shard: for an entry in a key group, that group's scope. O(length). */
export function routingKeyOf(entryKey: string): string {
  if (!isKvEntryKey(entryKey) || !entryKey.includes(GROUP_MARK)) return entryKey;
  const scope = kvScopeOf(entryKey);
  return scope.includes(GROUP_MARK) ? scope : entryKey;
}

/** Whether the key is that of a key-value entry rather than of a cached response. */
export function isKvEntryKey(entryKey: string): boolean {
  return entryKey.startsWith('k');
}

export function isResponseKey(entryKey: string): boolean {
  return entryKey.startsWith('h');
}

/** The canonical URL in the key of a cached response; '' for other keys. O(length). */
export function urlOf(entryKey: string): string {
  return entryKey.startsWith('h') ? entryKey.slice(entryKey.indexOf(':') + 1) : '';
}

/** The namespace in the key of a key-value entry, whatever its key group; '' for other keys. O(length). */
export function namespaceOf(entryKey: string): string {
  return kvScopeOf(entryKey).split(GROUP_MARK, 1)[0] ?? '';
}

/** The key group in the key of a key-value entry; null if it has none. O(length). */
export function groupOf(entryKey: string): string | null {
  return kvScopeOf(entryKey).split(GROUP_MARK)[1] ?? null;
}

/** The scope (namespace and key group) in a key, as `kvScope` makes it; '' for other keys. O(length). */
export function kvScopeOf(entryKey: string): string {
  return splitKvKey(entryKey)?.scope ?? '';
}

/** The user's own key in that of a key-value entry; '' for other keys. O(length). */
export function nameOf(entryKey: string): string {
  return splitKvKey(entryKey)?.name ?? '';
}

/** Whether the key is that of an entry in this scope (`kvScope`) whose name begins with the prefix. O(length). */
export function isEntryUnder(entryKey: string, scope: string, prefix: string): boolean {
  const parts = splitKvKey(entryKey);
  return parts !== null && parts.scope === scope && parts.name.startsWith(prefix);
}

function splitKvKey(entryKey: string): { readonly scope: string; readonly name: string } | null {
  if (!isKvEntryKey(entryKey)) return null;
  const start = entryKey.indexOf(':') + 1;
  const end = start + Number(entryKey.slice(1, start - 1));
  return { scope: entryKey.slice(start, end), name: entryKey.slice(entryKey.indexOf(':', end) + 1) };
}

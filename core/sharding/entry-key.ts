// The keys of everything that a shard stores. They contain the kind and, for key-value data, the namespace. Parts
// have their length in front, so no choice of names can make two keys equal.

export const NAMESPACE = /^[a-z0-9-]{1,64}$/;
export const NAMESPACE_MESSAGE = 'must be 1–64 of a–z, 0–9 and "-"';

/** Key of a cached URL, under which its variants are stored. `canonicalUrl` comes from core/cache/cache-key. */
export function httpEntryKey(canonicalUrl: string): string {
  return `h${canonicalUrl.length}:${canonicalUrl}`;
}

/** Key of one key-value pair. `room`: its namespace, or what `kvRoom` makes of a namespace and a group. */
export function kvEntryKey(room: string, key: string): string {
  return `k${room.length}:${room}${key.length}:${key}`;
}

/** No namespace has this character. */
const GROUP_MARK = '\0';

/** Pairs of one group lie together in one shard, and have keys of their own. Without a group: the namespace itself. */
export function kvRoom(namespace: string, group: string | undefined): string {
  return group === undefined ? namespace : namespace + GROUP_MARK + group;
}

/** The reverse of `kvRoom`. */
export function splitRoom(room: string): { readonly namespace: string; readonly group?: string } {
  const mark = room.indexOf(GROUP_MARK);
  return mark < 0 ? { namespace: room } : { namespace: room.slice(0, mark), group: room.slice(mark + 1) };
}

/** The part of a key that decides where it lies: of a pair in a group, the group. O(length). */
export function routingKeyOf(entryKey: string): string {
  if (!isKvEntryKey(entryKey) || !entryKey.includes(GROUP_MARK)) return entryKey;
  const room = roomOf(entryKey);
  return room.includes(GROUP_MARK) ? room : entryKey;
}

/** Key-value data is never evicted for space; cached responses are. */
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

/** The namespace in the key of a key-value pair, whatever its group; '' for other keys. O(length). */
export function namespaceOf(entryKey: string): string {
  return roomOf(entryKey).split(GROUP_MARK, 1)[0] ?? '';
}

/** The group in the key of a key-value pair; null if it has none. O(length). */
export function groupOf(entryKey: string): string | null {
  return roomOf(entryKey).split(GROUP_MARK)[1] ?? null;
}

/** Namespace and group, as `kvRoom` makes them; '' for other keys. O(length). */
export function roomOf(entryKey: string): string {
  return splitKvKey(entryKey)?.room ?? '';
}

/** The user's own key in that of a key-value pair; '' for other keys. O(length). */
export function nameOf(entryKey: string): string {
  return splitKvKey(entryKey)?.name ?? '';
}

/** Whether it is the key of a pair of this room (`kvRoom`) whose name begins with the prefix. O(length). */
export function isPairUnder(entryKey: string, room: string, prefix: string): boolean {
  const parts = splitKvKey(entryKey);
  return parts !== null && parts.room === room && parts.name.startsWith(prefix);
}

function splitKvKey(entryKey: string): { readonly room: string; readonly name: string } | null {
  if (!isKvEntryKey(entryKey)) return null;
  const start = entryKey.indexOf(':') + 1;
  const end = start + Number(entryKey.slice(1, start - 1));
  return { room: entryKey.slice(start, end), name: entryKey.slice(entryKey.indexOf(':', end) + 1) };
}

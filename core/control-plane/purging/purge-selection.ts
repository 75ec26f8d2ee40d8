// Describes what a purge selects (URLs, tags, prefixes, namespaces or everything), and normalizes it. Every list must
// be sorted and without duplicates, since the request id of each shard command contains its index in the list.

export interface PurgeSelection {
  /** Canonical cache keys of URLs; every variant. */
  readonly keys: readonly string[];
  /**
   * Each `namespacedTag` covers key-value entries. Purges that earlier releases have stored also have plain tags here,
   * which cover both responses and the entries of all namespaces.
   */
  readonly tags: readonly string[];
  /**
   * These tags cover responses only. A separate list rather than a flag, so that code that ignores it deletes no
   * key-value entries.
   */
  readonly responseTags?: readonly string[];
  /** Canonical URLs that end with the "/" of a path segment. */
  readonly prefixes: readonly string[];
  /** Every HTTP entry. */
  readonly all: boolean;
  /** Namespaces of key-value data. */
  readonly namespaces: readonly string[];
  /** HTTP entries become stale instead of unusable. */
  readonly soft: boolean;
}

export function normalizeSelection({
  keys,
  tags,
  responseTags = [],
  prefixes,
  all,
  namespaces,
  soft,
}: PurgeSelection): PurgeSelection {
  const sorted = (list: readonly string[]): readonly string[] => [...new Set(list)].sort();
  return {
    keys: sorted(keys),
    tags: sorted(tags),
    ...(responseTags.length > 0 && { responseTags: sorted(responseTags) }),
    prefixes: sorted(prefixes),
    all,
    namespaces: sorted(namespaces),
    soft,
  };
}

/** Of cache keys or prefixes. A purge has each of them in both schemes, and its sender has named it once. */
export const countPages = (list: readonly string[]): number =>
  new Set(list.map((text) => text.replace(/^.*?:\/\//, ''))).size;

/** Equal for equal selections. The shorter forms must stay: stored purges have digests of them. */
export function selectionText({ keys, all, ...more }: PurgeSelection): string {
  const { tags, responseTags = [], prefixes, namespaces, soft } = more;
  const parts = [all, keys, tags, prefixes, namespaces, soft];
  if (responseTags.length > 0) return JSON.stringify([...parts, responseTags]);
  const isOfOldForm = tags.length === 0 && prefixes.length === 0 && namespaces.length === 0 && !soft;
  return JSON.stringify(isOfOldForm ? [all, keys] : parts);
}

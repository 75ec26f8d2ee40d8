// The scope of a purge is a string that names what the purge covers. Its stamps (the log positions of the newest hard
// and soft purge) are stored under that string: one row for each scope and shard, however many entries it covers. A
// purge reads no entry. Instead, every use of a row looks up the scopes that cover it: its URL, each prefix of the URL
// that ends with a segment, each of its tags, its namespace.
//
// `all`, `prefix`, `url` and `response-tag` cover only HTTP entries, `namespace` only key-value entries, and `tag`
// both, unless it is a `namespacedTag`. There is no index from tags to rows: it would cost one more written row for each
// tag of each entry, and another for each entry at the purge.

import { prefixesOf } from '../../http/url/url-prefix.ts';
import { isKvEntryKey, namespaceOf, urlOf } from '../../sharding/entry-key.ts';
import type { PurgeSelector, ScopeKind } from './commands.ts';
import { DEDUPE_TTL_MS, SOFT_PURGE_TTL_MS } from './limits.ts';
import type { DatedRow, Invalidation, PurgeStamp, RowHead } from './store.ts';
import { isNewer, sameViewstamp, type Viewstamp } from './viewstamp.ts';

export const NO_INVALIDATIONS: Readonly<Record<ScopeKind, number>> = {
  all: 0,
  tag: 0,
  'response-tag': 0,
  prefix: 0,
  url: 0,
  namespace: 0,
};

/** `KIND:NAME`. O(length). */
export function scopeOf(selector: PurgeSelector): string {
  switch (selector.type) {
    case 'all':
      return 'all:';
    case 'tag':
      return `tag:${selector.tag}`;
    case 'response-tag':
      return `response-tag:${selector.tag}`;
    case 'prefix':
      return `prefix:${selector.prefix}`;
    case 'url':
      return `url:${urlOf(selector.key)}`;
    case 'namespace':
      return `namespace:${selector.namespace}`;
  }
}

export function kindOfScope(scope: string): ScopeKind {
  return scope.slice(0, scope.indexOf(':')) as ScopeKind;
}

/** It begins with a comma, so no tag that a client or an origin gives equals one. */
const NAMESPACED_TAG = /^,keys (\S+) (.*)$/s;

/** Selects the key-value entries that have the tag in this namespace. Logs and stamps store it in this form. */
export const namespacedTag = (namespace: string, tag: string): string => `,keys ${namespace} ${tag}`;

/** The reverse of `namespacedTag`. A plain tag has no namespace. */
export function splitTag(text: string): { readonly namespace: string | null; readonly tag: string } {
  const [, namespace = null, tag = text] = NAMESPACED_TAG.exec(text) ?? [];
  return { namespace, tag };
}

/** The tags by which a purge selects a key-value entry. Stored purges and exports also have those without a namespace. */
export function purgeTagsOf(namespace: string, tags: readonly string[]): string[] {
  return tags.flatMap((tag) => [tag, namespacedTag(namespace, tag)]);
}

/** Covers all key-value entries. Valid only within a carried scope. */
export const EVERY_KV_ENTRY = 'namespace:';

/**
 * Narrows a scope to the entries that resharding has imported from this source shard. No client's tag or
 * namespace has a comma.
 */
export function carriedScope(scope: string, source: number): string {
  return `${scope},${source}`;
}

/** The scopes of the requested kinds that cover a row. O(tags + segments). */
export function scopesCovering(
  { key, tags, carried }: Pick<RowHead, 'key' | 'tags' | 'carried'>,
  mayHave: (kind: ScopeKind) => boolean,
): string[] {
  const scopes: string[] = [];
  if (isKvEntryKey(key)) {
    if (tags.length > 0 && mayHave('tag'))
      for (const tag of purgeTagsOf(namespaceOf(key), tags)) scopes.push(`tag:${tag}`);
    if (mayHave('namespace')) scopes.push(`namespace:${namespaceOf(key)}`);
    if (carried === undefined) return scopes;
    const ofSource = mayHave('namespace') ? [...scopes, EVERY_KV_ENTRY] : scopes;
    return [...scopes, ...ofSource.map((scope) => carriedScope(scope, carried.source))];
  }
  if (mayHave('tag')) for (const tag of tags) scopes.push(`tag:${tag}`);
  if (mayHave('response-tag')) for (const tag of tags) scopes.push(`response-tag:${tag}`);
  if (mayHave('all')) scopes.push('all:');
  if (mayHave('url')) scopes.push(`url:${urlOf(key)}`);
  if (mayHave('prefix')) for (const prefix of prefixesOf(urlOf(key))) scopes.push(`prefix:${prefix}`);
  return scopes;
}

/**
 * Whether a row is older than a stamp. An HTTP entry is as old as its token, which names an op. A key-value entry is as
 * old as its write; of two commands in one op, the later item is newer. O(1).
 */
export function isOlder(row: DatedRow, stamp: PurgeStamp): boolean {
  if (!isKvEntryKey(row.key)) return isNewer(stamp, row.born);
  const { viewstamp, item } = row;
  return isNewer(stamp, viewstamp) || (sameViewstamp(stamp, viewstamp) && stamp.item > item);
}

/** Whether a hard or soft purge is newer than the token of a fetch. */
export function isNewerThanToken({ hard, soft }: Invalidation, token: Viewstamp): boolean {
  return (hard !== null && isNewer(hard, token)) || (soft !== null && isNewer(soft, token));
}

/**
 * The logged time until which the stamps are needed: a repeated purge must be recognised, and rows that were made
 * stale must not become fresh again.
 */
export function stampExpiresAt({ hard, soft }: Invalidation): number {
  const hardUntil = hard === null ? 0 : hard.t + DEDUPE_TTL_MS;
  const softUntil = soft === null ? 0 : soft.t + SOFT_PURGE_TTL_MS;
  return Math.max(hardUntil, softUntil);
}

/** Returns the newer of the hard and the soft stamp. An invalidation always has at least one. */
export function newestStamp({ scope, hard, soft }: Invalidation): PurgeStamp {
  const newest = hard !== null && (soft === null || isNewer(hard, soft)) ? hard : soft;
  if (newest === null) throw new Error(`The invalidation "${scope}" has no stamp`);
  return newest;
}

/** The request ids of the coordinator's purges begin with this. */
export const PLANNED_PURGE_PREFIX = 'purge/';

/** False for the invalidation that an edge sends straight to a shard, as after a POST. */
export const isPlannedPurge = ({ reqId }: { readonly reqId: string }): boolean =>
  reqId.startsWith(PLANNED_PURGE_PREFIX);

// Memoizes the parsing of recent URLs in an LRU cache, since most requests repeat one.
import { type ParsedTarget, parseTarget } from '../../core/http/url/target.ts';
import { TwoGenerationLru } from '../../runtime/two-generation-lru.ts';

/** Longer URLs are rare, would take much memory, and are parsed every time. */
const LENGTH_MAX = 1_024;
const REMEMBERED_MAX = 512;

/** Gives the same as `parse`. Remembers up to twice `max` targets. */
export function createTargetMemory(
  parse: (url: string) => ParsedTarget = parseTarget,
  max = REMEMBERED_MAX,
): (url: string) => ParsedTarget {
  const recent = new TwoGenerationLru<ParsedTarget>(max, LENGTH_MAX);
  return (url) => {
    const known = recent.get(url);
    if (known !== undefined) return known;
    const target = parse(url);
    if (target.type === 'target') recent.set(url, target);
    return target;
  };
}

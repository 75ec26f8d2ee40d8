// Reads If-Match and If-None-Match (RFC 9110 §13.1) for conditional requests to the admin API, and compares them with
// the current entity tag.
import { type EntityTag, parseEntityTagList } from '../../core/http/caching/etag.ts';
import { Problem } from './problem.ts';

export type TagCondition = '*' | readonly EntityTag[];

/** null if the field is missing. Throws 400 if it is neither "*" nor a list of tags. */
export function tagCondition(headers: Headers, name: 'If-Match' | 'If-None-Match'): TagCondition | null {
  const value = headers.get(name);
  if (value === null) return null;
  const condition = parseEntityTagList(value);
  if (condition !== null) return condition;
  const message = 'must be "*" or a list of entity tags in quotes';
  throw new Problem('bad-header', `${name}: ${message}, not ${value.slice(0, 100)}`, {
    errors: [{ path: name, message }],
  });
}

/**
 * `current`: text of the current tag; null if there is no representation. `W/` is ignored, also in If-Match, where
 * RFC 9110 §13.1.1 compares strongly: the API's tags name versions and are all strong, so a weak one has passed a proxy
 * that compresses.
 */
export function matchesTag(condition: TagCondition, current: string | null): boolean {
  if (current === null) return false;
  return condition === '*' || condition.some(({ opaque }) => opaque === current);
}

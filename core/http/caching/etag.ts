// Parses entity tags (ETag, If-None-Match) and compares them strongly or weakly (RFC 9110 §8.8.3), for conditional
// requests.

export interface EntityTag {
  readonly weak: boolean;
  /** Between the quotes. */
  readonly opaque: string;
}

/** RFC 9110 §8.8.3: `etagc` is any visible character but the quote; backslashes escape nothing here. */
const ENTITY_TAG = /(W\/)?"([\x21\x23-\x7e\u0080-\uffff]*)"/y;

/**
 * Null unless the text is exactly one tag (so not if it is unquoted, starts with a lower-case "w/", or contains
 * spaces).
 */
export function parseEntityTag(text: string): EntityTag | null {
  const found = tagAt(text, 0);
  return found !== null && found.end === text.length ? found.tag : null;
}

/** Parses If-None-Match or If-Match: "*", or a list of tags. Null if it is neither. O(n). */
export function parseEntityTagList(text: string): '*' | readonly EntityTag[] | null {
  if (text === '*') return '*';
  const tags: EntityTag[] = [];
  let position = 0;
  while (position < text.length) {
    // RFC 9110 §5.6.1.2: empty members are ignored.
    if (' \t,'.includes(text.charAt(position))) {
      position++;
      continue;
    }
    const found = tagAt(text, position);
    if (found === null) return null;
    tags.push(found.tag);
    position = found.end;
    while (' \t'.includes(text.charAt(position)) && position < text.length) position++;
    if (position < text.length && text[position] !== ',') return null;
  }
  return tags.length === 0 ? null : tags;
}

/** Some origins send a tag without quotes, and clients return it as it is. nginx and Varnish compare it as text too. */
export function listsMalformedTag(list: string, tag: string): boolean {
  return tag !== '' && (list === tag || list.split(',').some((member) => member.trim() === tag));
}

/** RFC 9110 §8.8.3.2: neither is weak and the opaque parts are equal. */
export function strongMatch(a: EntityTag, b: EntityTag): boolean {
  return !a.weak && !b.weak && a.opaque === b.opaque;
}

/** RFC 9110 §8.8.3.2: the opaque parts are equal. */
export function weakMatch(a: EntityTag, b: EntityTag): boolean {
  return a.opaque === b.opaque;
}

function tagAt(text: string, position: number): { tag: EntityTag; end: number } | null {
  ENTITY_TAG.lastIndex = position;
  const match = ENTITY_TAG.exec(text);
  if (match === null) return null;
  return { tag: { weak: match[1] !== undefined, opaque: match[2] ?? '' }, end: ENTITY_TAG.lastIndex };
}

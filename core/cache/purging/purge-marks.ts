// Computes the tags under which a response is stored: the origin's tags plus internal ones, called marks. Marks let a
// purge select what the origin's tags cannot: a tag in any letter case, a path with any query, and the responses of one
// route. They begin with a comma, so no origin's tag equals one, and no caller of the API can name one.
import type { Fields } from '../../http/fields.ts';
import type { Target } from '../../http/url/target.ts';
import { urlOf } from '../../sharding/entry-key.ts';
import { type ResponseTags, type TagOptions, tagsOf } from './response-tags.ts';

interface MarkedRoute {
  readonly id: string;
  readonly cache: TagOptions & { readonly purgeAllow?: readonly string[] | undefined };
}

/** Keeps a fill within the size of a log item, and is enough for any 16 KB of tags that real sites send. */
const MARKS_LENGTH_MAX = 131_072;

/** The mark of responses with a tag that is not in lower case. */
export function anyCaseMark(tag: string): string {
  return `,case ${tag.toLowerCase()}`;
}

/** The mark of responses whose key has a query. `url` is in its usual spelling; its scheme and query do not count. */
export function anyQueryMark(url: string): string {
  return `,path ${url.slice(url.indexOf('//') + 2).split('?', 1)[0]}`;
}

/** The mark of responses of a route with `purgeAllow`: one without a tag, and one for each tag. */
export function routeMark({ id }: Pick<MarkedRoute, 'id'>, tag = ''): string {
  return `,route ${id} ${tag}`;
}

/** The tags and marks under which a response is stored. O(length). */
export function storedTagsOf(
  fields: Fields,
  key: string,
  { target, route }: { readonly target: Target; readonly route: MarkedRoute },
): ResponseTags {
  const read = tagsOf(fields, target, route.cache);
  if (read.type === 'refused') return read;
  const marks = read.tags.filter((tag) => tag !== tag.toLowerCase()).map(anyCaseMark);
  if (key.includes('?')) marks.push(anyQueryMark(urlOf(key)));
  if (route.cache.purgeAllow !== undefined)
    marks.push(...['', ...read.tags].map((tag) => routeMark(route, tag)));
  if (marks.length === 0) return read;
  const isTooMuch = marks.reduce((length, mark) => length + mark.length, 0) > MARKS_LENGTH_MAX;
  return isTooMuch
    ? { type: 'refused', reason: 'too-many-tags' }
    : { type: 'tags', tags: [...read.tags, ...new Set(marks)] };
}

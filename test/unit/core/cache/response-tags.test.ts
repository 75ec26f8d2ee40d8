// Tags of responses: the fields that hold them, cache groups (RFC 9875), and what the response to an unsafe request
// invalidates.
import { describe, expect, it } from 'vitest';
import { groupTagsToInvalidate, tagsOf } from '../../../../core/cache/purging/response-tags.ts';
import type { Fields } from '../../../../core/http/fields.ts';
import { parseTarget, type Target } from '../../../../core/http/url/target.ts';

const OPTIONS = { tagsHeader: 'Cache-Tag', cacheGroups: true };

function targetOf(url: string): Target {
  const target = parseTarget(url);
  if (target.type !== 'target') throw new Error(target.type);
  return target;
}

const TARGET = targetOf('http://H.test/a');
const tags = (fields: Fields, options = OPTIONS) => {
  const read = tagsOf(fields, TARGET, options);
  return read.type === 'tags' ? read.tags : read.reason;
};

describe('the tags of a response', () => {
  it('are the members of the field, of all its lines, each once', () => {
    expect(
      tags([
        ['cache-tag', 'a, b ,,c'],
        ['x', 'y'],
        ['cache-tag', 'b,d:1'],
      ]),
    ).toEqual(['a', 'b', 'c', 'd:1']);
    expect(tags([['x', 'y']])).toEqual([]);
  });

  const FIELDS: Fields = [
    ['cache-tag', 'a,two words'],
    ['roundel-cache-tag', 'a, b'],
    ['surrogate-key', ' b  c\td '],
    ['xkey', 'e f'],
    ['x-tags', 'g, h i'],
    ['purge-cache-tags', 'node:1 rendered'],
  ];

  it('are those of all fields that origins send them in, where the route names none', () => {
    for (const tagsHeader of ['Cache-Tag', 'cache-tag']) {
      expect(tags(FIELDS, { ...OPTIONS, tagsHeader })).toEqual([
        'a',
        'two words',
        'two',
        'words',
        'b',
        'c',
        'd',
        'e',
        'f',
        'node:1',
        'rendered',
      ]);
    }
  });

  it.each([
    ['X-Tags', ['g', 'h i', 'h', 'i']],
    ['Roundel-Cache-Tag', ['a', 'b']],
    ['XKEY', ['e f', 'e', 'f']],
    ['Purge-Cache-Tags', ['node:1 rendered', 'node:1', 'rendered']],
  ])('come from the field alone that the route names, in any case: %s', (tagsHeader, expected) => {
    expect(tags(FIELDS, { ...OPTIONS, tagsHeader })).toEqual(expected);
  });

  it('are read of lines that came joined, as a Worker gets them', () => {
    expect(tags([['surrogate-key', 'a b, c d']])).toEqual(['a', 'b', 'c', 'd']);
    expect(tags([['xkey', 'a,b']])).toEqual(['a', 'b']);
  });

  it('RFC 9875 §2: its groups count beside their origin only; parameters are ignored', () => {
    expect(
      tags([
        ['cache-groups', '"g one";x=1, "h"'],
        ['cache-tag', 'h'],
      ]),
    ).toEqual(['h', 'http://h.test g one', 'http://h.test h']);
    expect(tags([['cache-groups', '"g"']], { ...OPTIONS, cacheGroups: false })).toEqual([]);
  });

  it.each(['g', '"g", h', '"g" "h"', '"g', '1', '("g")'])(
    'RFC 9875 §2: a field that is no list of strings is ignored: %s',
    (value) => {
      expect(tags([['cache-groups', value]])).toEqual([]);
    },
  );

  it('that are too many or too long keep it from being stored', () => {
    const many = (count: number, separator = ',') =>
      Array.from({ length: count }, (_, i) => `t${i}`).join(separator);
    expect(tags([['cache-tag', many(8_192)]]).length).toBe(8_192);
    expect(tags([['cache-tag', many(8_193)]])).toBe('too-many-tags');
    expect(tags([['cache-tag', 'x'.repeat(1_025)]])).toBe('too-many-tags');
    const inAll: Fields = [
      ['cache-tag', many(8_192)],
      ['surrogate-key', many(8_192, ' ')],
    ];
    expect(tags(inAll).length).toBe(8_192);
    expect(tags([...inAll, ['xkey', 'another']])).toBe('too-many-tags');
  });

  it('may be many in a named field that blanks separate', () => {
    const line = Array.from({ length: 500 }, (_, i) => `t${i}`).join(' ');
    expect(tags([['surrogate-key', line]], { ...OPTIONS, tagsHeader: 'Surrogate-Key' }).length).toBe(500);
  });
});

describe('RFC 9875 §3: Cache-Group-Invalidation', () => {
  const fields: Fields = [['cache-group-invalidation', '"g", "h"']];
  const invalidated = (method: string, status: number, own = fields) =>
    groupTagsToInvalidate({ target: TARGET, method, status, fields: own });

  it('on the response to an unsafe request names groups of its own origin', () => {
    expect(invalidated('POST', 200)).toEqual(['http://h.test g', 'http://h.test h']);
    expect(invalidated('DELETE', 303)).toEqual(['http://h.test g', 'http://h.test h']);
  });

  it.each([
    ['GET', 200],
    ['HEAD', 200],
    ['QUERY', 200],
    ['POST', 404],
    ['POST', 500],
  ])('is ignored on %s with %i', (method, status) => {
    expect(invalidated(method, status)).toEqual([]);
  });

  it('that is no list of strings is ignored', () => {
    expect(invalidated('POST', 200, [['cache-group-invalidation', 'g']])).toEqual([]);
  });
});

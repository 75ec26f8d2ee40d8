// Several responses for one URL, distinguished by Vary (RFC 9111 §4.1).
import {
  after,
  type ConformanceCase,
  FETCHED,
  type FieldSpec,
  REUSED,
  stored,
  withRequest,
} from '../case.ts';

const HOUR: FieldSpec = ['cache-control', 'max-age=3600'];
const SECTION = 'RFC 9111 §4.1';

type Request = readonly FieldSpec[];

const twoRequests = (
  id: string,
  kind: ConformanceCase['kind'],
  title: string,
  vary: string,
  first: Request,
  second: Request,
  outcome: 'reused' | 'fetched',
): ConformanceCase => ({
  id,
  section: SECTION,
  kind,
  title,
  steps: [
    withRequest(first, stored(HOUR, ['vary', vary])),
    withRequest(second, outcome === 'reused' ? REUSED : FETCHED),
  ],
});

const foo = (value: string): FieldSpec => ['foo', value];
const bar = (value: string): FieldSpec => ['bar', value];

const A: FieldSpec = ['etag', '"a"'];
const B: FieldSpec = ['etag', '"b"'];
const VARY: FieldSpec = ['vary', 'foo'];
const TAGS: readonly ConformanceCase[] = [
  {
    id: 'variants-not-offered',
    section: 'RFC 9111 §4.3.1',
    kind: 'chosen',
    title: 'the tags of other variants are not sent to the origin, which may use one tag for all',
    steps: [
      withRequest([foo('1')], stored(HOUR, VARY, A)),
      withRequest([foo('2')], { expect: { from: 'origin', notSent: ['if-none-match'] } }),
    ],
  },
  {
    id: 'variants-own-tag',
    section: 'RFC 9111 §4.3.1',
    kind: 'chosen',
    title: 'a stale variant is validated with its own tag only',
    steps: [
      withRequest([foo('1')], stored(HOUR, VARY, A)),
      after(120, withRequest([foo('2')], stored(['cache-control', 'max-age=60'], VARY, B))),
      withRequest([foo('2')], {
        origin: { status: 304, fields: [['date', 0], HOUR, B], validates: false },
        expect: { from: 'validated', bodyOfStep: 1, sent: [['if-none-match', '"b"']] },
      }),
    ],
  },
];

export const VARIANTS: readonly ConformanceCase[] = [
  ...TAGS,
  twoRequests(
    'vary-match',
    'optimal',
    'a request with the same value gets the stored response',
    'Foo',
    [foo('1')],
    [foo('1')],
    'reused',
  ),
  twoRequests(
    'vary-no-match',
    'required',
    'a request with another value does not get the stored response',
    'Foo',
    [foo('1')],
    [foo('2')],
    'fetched',
  ),
  twoRequests(
    'vary-omit',
    'required',
    'a request without the field does not get the response to a request with it',
    'Foo',
    [foo('1')],
    [],
    'fetched',
  ),
  twoRequests(
    'vary-omit-stored',
    'required',
    'a request with the field does not get the response to a request without it',
    'Foo',
    [],
    [foo('1')],
    'fetched',
  ),
  twoRequests(
    'vary-both-absent',
    'optimal',
    'two requests without the field share a response',
    'Foo',
    [],
    [],
    'reused',
  ),
  twoRequests(
    'vary-empty-is-present',
    'required',
    'an empty field does not match a missing one',
    'Foo',
    [],
    [foo('')],
    'fetched',
  ),
  twoRequests(
    'vary-case',
    'required',
    'values that differ in case do not match',
    'Foo',
    [foo('a')],
    [foo('A')],
    'fetched',
  ),
  twoRequests(
    'vary-other',
    'optimal',
    'fields that Vary does not name do not matter',
    'Foo',
    [foo('1'), bar('2')],
    [foo('1')],
    'reused',
  ),
  twoRequests(
    'vary-two',
    'optimal',
    'two requests share a response if both fields that Vary names are equal',
    'Foo, bar',
    [foo('1'), bar('2')],
    [bar('2'), foo('1')],
    'reused',
  ),
  twoRequests(
    'vary-two-differ',
    'required',
    'two requests do not share a response if one of two fields differs',
    'Foo, bar',
    [foo('1'), bar('2')],
    [foo('1'), bar('3')],
    'fetched',
  ),
  twoRequests(
    'vary-swapped',
    'required',
    'swapped values do not match',
    'foo, bar',
    [foo('1'), bar('2')],
    [foo('2'), bar('1')],
    'fetched',
  ),
  twoRequests(
    'vary-star',
    'required',
    '"Vary: *" matches no request',
    '*',
    [foo('1')],
    [foo('1')],
    'fetched',
  ),
  twoRequests(
    'vary-star-among',
    'required',
    '"Vary: foo, *" matches no request',
    'foo, *',
    [foo('1')],
    [foo('1')],
    'fetched',
  ),
  twoRequests(
    'vary-star-first',
    'required',
    '"Vary: *, foo" matches no request',
    '*, foo',
    [foo('1')],
    [foo('1')],
    'fetched',
  ),
  twoRequests(
    'vary-lines',
    'optimal',
    'repeated lines match the same values in one line',
    'foo',
    [foo('1, 2')],
    [foo('1'), foo('2')],
    'reused',
  ),
  twoRequests(
    'vary-blanks',
    'optimal',
    'blanks around commas do not matter',
    'foo',
    [foo('1,2')],
    [foo(' 1 ,  2 ')],
    'reused',
  ),
  twoRequests(
    'vary-quoted-blanks',
    'required',
    'blanks inside quotes matter',
    'foo',
    [foo('"1,2"')],
    [foo('"1, 2"')],
    'fetched',
  ),
  twoRequests(
    'vary-undecodable',
    'chosen',
    'values that are not valid text match nothing',
    'foo',
    [foo('\ufffd')],
    [foo('\ufffd')],
    'fetched',
  ),
  twoRequests(
    'vary-cookie',
    'required',
    '"Vary: Cookie" separates clients with different cookies',
    'cookie',
    [['cookie', 'a=1']],
    [['cookie', 'a=2']],
    'fetched',
  ),
  twoRequests(
    'vary-language-order',
    'chosen',
    'the order of languages counts, since origins choose the first',
    'accept-language',
    [['accept-language', 'de, en']],
    [['accept-language', 'en, de']],
    'fetched',
  ),
  {
    id: 'vary-side-by-side',
    section: SECTION,
    kind: 'optimal',
    title: 'two variants are stored side by side',
    steps: [
      withRequest([foo('1')], stored(HOUR, ['vary', 'foo'])),
      withRequest([foo('2')], { ...stored(HOUR, ['vary', 'foo']), expect: { from: 'origin' } }),
      withRequest([foo('1')], { expect: { from: 'cache', bodyOfStep: 0 } }),
      withRequest([foo('2')], { expect: { from: 'cache', bodyOfStep: 1 } }),
    ],
  },
  {
    id: 'vary-most-recent',
    section: SECTION,
    kind: 'required',
    title: 'the newest of several matching variants is served',
    steps: [
      after(1, withRequest([foo('1'), bar('1')], stored(HOUR, ['vary', 'foo']))),
      withRequest([foo('2'), bar('2')], stored(HOUR, ['vary', 'bar'])),
      withRequest([foo('1'), bar('2')], { expect: { from: 'cache', bodyOfStep: 1 } }),
    ],
  },
  {
    id: 'vary-forgotten-once',
    section: SECTION,
    kind: 'chosen',
    title: 'a response without Vary is not served in place of variants that came after it',
    steps: [
      after(1, withRequest([foo('1')], stored(HOUR))),
      // An isolate may serve its copy of the first response for the staleness bound.
      after(10, withRequest([foo('2'), ['cache-control', 'no-cache']], stored(HOUR, ['vary', 'foo']))),
      withRequest([foo('3')], FETCHED),
    ],
  },
  {
    id: 'vary-no-more',
    section: SECTION,
    kind: 'optimal',
    title: 'a newer response without Vary serves all requests',
    steps: [
      after(1, withRequest([foo('1')], stored(HOUR, ['vary', 'foo']))),
      withRequest([foo('2')], stored(HOUR)),
      withRequest([foo('3')], { expect: { from: 'cache', bodyOfStep: 1 } }),
    ],
  },
];

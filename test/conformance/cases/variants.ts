// Several responses for one URL, distinguished by Vary (RFC 9111 §4.1).
import {
  API_KEY,
  after,
  type ConformanceCase,
  FETCHED,
  type FieldSpec,
  REUSED,
  type Step,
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
const NOT_OFFERED: Step = { expect: { from: 'origin', notSent: ['if-none-match'] } };

/** Two variants are stored, with the tags "a" and "b"; then a third request, and perhaps the same again. */
const offering = (
  id: string,
  section: string,
  kind: ConformanceCase['kind'],
  title: string,
  ...then: readonly Step[]
): ConformanceCase => ({
  id,
  section,
  kind,
  title,
  steps: [
    after(1, withRequest([foo('1')], stored(HOUR, VARY, A))),
    after(1, withRequest([foo('2')], stored(HOUR, VARY, B))),
    ...then.map((step) => withRequest([foo('3'), ...(step.request ?? [])], step)),
  ],
});

const chooses = (tag: FieldSpec | null, ...fields: FieldSpec[]): NonNullable<Step['origin']> => ({
  status: 304,
  fields: [['date', 0], ...fields, ...(tag === null ? [] : [tag])],
  validates: false,
  toPlain: { fields: [['date', 0], HOUR, VARY, ['etag', '"c"']] },
});

/** A response to the first request is stored, and its tag must not be sent to the origin with the second one. */
const unoffered = (
  id: string,
  title: string,
  first: Request,
  fields: readonly FieldSpec[],
  second: Request,
  key?: ConformanceCase['key'],
): ConformanceCase => ({
  id,
  section: 'RFC 9111 §4.3.1',
  kind: 'chosen',
  title: `the tags that are sent to the origin do not include that of ${title}`,
  ...(key && { key }),
  steps: [withRequest(first, stored(HOUR, ...fields)), withRequest(second, NOT_OFFERED)],
});

const OFFERS: readonly ConformanceCase[] = [
  offering(
    'variants-offered',
    'RFC 9111 §4.3.1',
    'optimal',
    'the tags of all variants are sent to the origin, and the variant that its 304 names serves this and later requests',
    {
      origin: chooses(A, HOUR, ['x-a', '1']),
      expect: {
        from: 'validated',
        status: 200,
        bodyOfStep: 0,
        sent: [['if-none-match', '"b", "a"']],
        fields: [['x-a', '1']],
      },
    },
    { expect: { from: 'cache', bodyOfStep: 0, fields: [['x-a', '1']] } },
  ),
  offering(
    'variants-offered-new',
    'RFC 9111 §4.3.3',
    'required',
    'a new variant is stored next to the others',
    {
      origin: { fields: [['date', 0], HOUR, VARY, ['etag', '"c"']] },
      expect: { from: 'origin', bodyOfStep: 2 },
    },
    { expect: { from: 'cache', bodyOfStep: 2 } },
  ),
  offering(
    'variants-offered-bare',
    'RFC 9111 §4.3.4',
    'required',
    'a 304 without a tag selects no variant, and the request is repeated without conditions',
    { origin: chooses(null, HOUR), expect: { from: 'origin', status: 200, bodyOfStep: 2 } },
  ),
  offering(
    'variants-offered-weak',
    'RFC 9111 §4.3.4',
    'required',
    'a 304 with a weak tag selects no variant',
    {
      origin: chooses(['etag', 'W/"a"'], HOUR),
      expect: { from: 'origin', status: 200, bodyOfStep: 2 },
    },
  ),
  offering(
    'variants-offered-unknown',
    'RFC 9111 §4.3.4',
    'required',
    'a 304 with an unknown tag selects no variant',
    {
      origin: chooses(['etag', '"x"'], HOUR),
      expect: { from: 'origin', status: 200, bodyOfStep: 2 },
    },
  ),
  offering(
    'variants-offered-no-store',
    'RFC 9111 §3.2',
    'required',
    'a 304 with no-store lets a variant be served once',
    {
      origin: chooses(A, ['cache-control', 'no-store']),
      expect: { from: 'validated', status: 200, bodyOfStep: 0 },
    },
    { origin: chooses(A), expect: { from: 'validated' } },
  ),
  offering(
    'variants-offered-with-client',
    'RFC 9111 §4.3.2',
    'required',
    "the client's own tags are sent too, and the client gets a 200 if the 304 names a variant that it does not have",
    {
      request: [API_KEY, ['if-none-match', '"mine"']],
      origin: chooses(B, HOUR),
      expect: {
        from: 'validated',
        status: 200,
        bodyOfStep: 1,
        sent: [['if-none-match', '"mine", "b", "a"']],
      },
    },
  ),
  offering(
    'variants-offered-same-as-client',
    'RFC 9111 §4.3.2',
    'optimal',
    "the client gets a 304 if the origin's 304 names a variant that it has",
    {
      request: [['if-none-match', '"b"']],
      origin: chooses(B, HOUR),
      expect: { from: 'validated', status: 304, body: '' },
    },
  ),
  offering(
    'variants-offered-client-has',
    'RFC 9111 §4.3.2',
    'required',
    'a 304 that names a tag of the client only is forwarded, and changes nothing in the cache',
    {
      request: [API_KEY, ['if-none-match', '"mine"']],
      origin: chooses(['etag', '"mine"'], HOUR),
      expect: { from: 'origin', status: 304 },
    },
    { origin: chooses(null), expect: { from: 'origin', bodyOfStep: 3 } },
  ),
  offering(
    'variants-offered-bare-to-client',
    'RFC 9111 §4.3.2',
    'required',
    'a 304 without a tag is not forwarded, because it may be about a stored variant',
    {
      request: [API_KEY, ['if-none-match', '"mine"']],
      origin: chooses(null),
      expect: { from: 'origin', asked: 2, sent: [['if-none-match', '"mine", "b", "a"']] },
    },
  ),
  offering(
    'variants-offered-date',
    'RFC 9111 §4.3.2',
    'chosen',
    "the tags of variants are not sent with the client's If-Modified-Since",
    {
      request: [['if-modified-since', -60]],
      ...NOT_OFFERED,
    },
  ),
  offering(
    'variants-offered-garbage',
    'RFC 9111 §4.3.2',
    'chosen',
    'the tags of variants are not sent with a malformed If-None-Match of the client',
    {
      request: [API_KEY, ['if-none-match', 'mine']],
      expect: { from: 'origin', sent: [['if-none-match', 'mine']] },
    },
  ),
  {
    id: 'variants-own-tag',
    section: 'RFC 9111 §4.3.1',
    kind: 'chosen',
    title: 'a stale variant is validated with its own tag only',
    steps: [
      withRequest([foo('1')], stored(HOUR, VARY, A)),
      after(120, withRequest([foo('2')], stored(['cache-control', 'max-age=60'], VARY, B))),
      withRequest([foo('2')], {
        origin: chooses(B, HOUR),
        expect: { from: 'validated', bodyOfStep: 1, sent: [['if-none-match', '"b"']] },
      }),
    ],
  },
  unoffered('variants-weak', 'a response with a weak tag', [foo('1')], [VARY, ['etag', 'W/"a"']], [foo('2')]),
  unoffered(
    'variants-cookie',
    'a response that varies by cookie',
    [['cookie', 'a=1']],
    [['vary', 'cookie'], A],
    [['cookie', 'a=2']],
  ),
  unoffered(
    'variants-coding',
    'a response in a coding that the client does not accept',
    [['accept-encoding', 'gzip']],
    [['vary', 'accept-encoding'], ['content-encoding', 'gzip'], A],
    [['accept-encoding', 'br, gzip;q=0']],
  ),
  unoffered('variants-other-key', 'a response with another cache key', [bar('1')], [A], [bar('2')], {
    headers: ['bar'],
  }),
  unoffered(
    'variants-authorization',
    'an anonymous response if the client has credentials',
    [foo('1')],
    [VARY, A],
    [foo('2'), ['authorization', 'Bearer x']],
  ),
];

export const VARIANTS: readonly ConformanceCase[] = [
  ...OFFERS,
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
    'optimal',
    'the order of languages without weights does not matter',
    'accept-language',
    [['accept-language', 'en, de']],
    [['accept-language', 'de, en']],
    'reused',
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

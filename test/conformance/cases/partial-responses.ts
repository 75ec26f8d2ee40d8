// Partial responses (206) of origins: how they are stored, reused and combined (RFC 9111 §3.3, §3.4, RFC 9110 §15.3.7).
import { after, type ConformanceCase, type FieldSpec, type Step, withRequest } from '../case.ts';

const HOUR: FieldSpec = ['cache-control', 'max-age=3600'];
const TAG: FieldSpec = ['etag', '"a"'];
const WEAK: FieldSpec = ['etag', 'W/"a"'];
/** 10 bytes. */
const FULL_BODY = '0123456789';

type Kind = ConformanceCase['kind'];

const rangeOf = (first: number, last: number | ''): FieldSpec => ['range', `bytes=${first}-${last}`];

/** The origin's 206 response for that range. */
function part(first: number, last: number, ...fields: FieldSpec[]): NonNullable<Step['origin']> {
  return {
    status: 206,
    fields: [['date', 0], HOUR, ['content-range', `bytes ${first}-${last}/10`], ...fields],
    body: FULL_BODY.slice(first, last + 1),
    validates: false,
  };
}

const gets = (first: number, last: number, ...fields: FieldSpec[]): Step => ({
  request: [rangeOf(first, last)],
  origin: part(first, last, ...fields),
});

const whole = (...fields: FieldSpec[]): NonNullable<Step['origin']> => ({
  fields: [['date', 0], HOUR, ...fields],
  body: FULL_BODY,
});

/** Requests a range that must be served from the stored partial response. */
const servedFromRange = (range: string, first: number, last: number): Step => ({
  request: [['range', range]],
  expect: {
    from: 'cache',
    status: 206,
    body: FULL_BODY.slice(first, last + 1),
    fields: [['content-range', `bytes ${first}-${last}/10`]],
    absent: ['content-length'],
  },
});

const fetchesRange = (first: number, last: number): Step => ({
  request: [rangeOf(first, last)],
  origin: part(first, last, TAG),
  expect: {
    from: 'origin',
    status: 206,
    body: FULL_BODY.slice(first, last + 1),
    sent: [rangeOf(first, last)],
    notSent: ['if-range'],
  },
});

const PLAIN: Step = {
  origin: whole(TAG),
  expect: { from: 'origin', status: 200, body: FULL_BODY, notSent: ['range', 'if-range'] },
};

const reuse = (id: string, title: string, range: string, first: number, last: number): ConformanceCase => ({
  id,
  section: 'RFC 9111 §3.3',
  kind: 'optimal',
  title,
  steps: [gets(4, 9, TAG), servedFromRange(range, first, last)],
});

/** The first response must not be reused for the same request. */
const refused = (
  id: string,
  section: string,
  kind: Kind,
  title: string,
  origin: NonNullable<Step['origin']>,
): ConformanceCase => ({
  id,
  section,
  kind,
  title,
  steps: [{ request: [rangeOf(0, 4)], origin }, fetchesRange(0, 4)],
});

const contradicts = (id: string, title: string, ...fields: FieldSpec[]): ConformanceCase =>
  refused(`part-${id}`, 'RFC 9110 §14.4', 'required', `a part with ${title} is not stored`, {
    status: 206,
    fields: [['date', 0], HOUR, TAG, ...fields],
    body: FULL_BODY.slice(0, 5),
    validates: false,
  });

/** The first bytes are stored; then a client requests the full body, and the origin serves the remaining range. */
const completing = (
  id: string,
  kind: Kind,
  title: string,
  before: readonly FieldSpec[],
  origin: NonNullable<Step['origin']>,
  expect: NonNullable<Step['expect']>,
  ...then: Step[]
): ConformanceCase => ({
  id,
  section: 'RFC 9111 §3.4',
  kind,
  title,
  steps: [gets(0, 4, ...before), { origin, expect }, ...then],
});

const JOINED = {
  from: 'origin',
  status: 200,
  body: FULL_BODY,
  fields: [['content-length', '10']],
  absent: ['content-range'],
} as const;
const REMAINDER_REQUEST_FIELDS: readonly FieldSpec[] = [
  ['range', 'bytes=5-'],
  ['if-range', '"a"'],
];
const STORED_WHOLE: Step = {
  expect: { from: 'cache', status: 200, body: FULL_BODY, absent: ['content-range'] },
};

/** The remaining range does not match the stored bytes, so the cache must request and store the full response. */
const mismatch = (id: string, title: string, rest: NonNullable<Step['origin']>): ConformanceCase =>
  completing(
    id,
    'required',
    title,
    [TAG],
    { ...rest, toPlain: { ...whole(['etag', '"b"']), body: 'another' } },
    {
      from: 'origin',
      status: 200,
      body: 'another',
      sent: REMAINDER_REQUEST_FIELDS,
      absent: ['content-range'],
    },
    { expect: { from: 'cache', status: 200, body: 'another' } },
  );

export const PARTS: readonly ConformanceCase[] = [
  reuse('part-same', 'a stored part serves a request for the same range', 'bytes=4-9', 4, 9),
  reuse('part-inside', 'a stored part serves a request for a range inside it', 'bytes=6-8', 6, 8),
  reuse('part-open', 'a stored part that reaches the end serves a range without an end', 'bytes=6-', 6, 9),
  reuse(
    'part-suffix',
    'a stored part that reaches the end serves a request for the last bytes',
    'bytes=-3',
    7,
    9,
  ),
  {
    id: 'part-several',
    section: 'RFC 9111 §3.3',
    kind: 'optimal',
    title: 'a stored part serves a request for several ranges inside it',
    steps: [
      gets(4, 9, TAG),
      { request: [['range', 'bytes=8-9,4-5']], expect: { from: 'cache', status: 206, body: '89|45' } },
    ],
  },
  {
    id: 'part-unsatisfiable',
    section: 'RFC 9110 §15.5.17',
    kind: 'optimal',
    title: 'a range beyond the end of the whole gets 416',
    steps: [
      gets(4, 9, TAG),
      {
        request: [['range', 'bytes=10-']],
        expect: { from: 'cache', status: 416, fields: [['content-range', 'bytes */10']] },
      },
    ],
  },
  {
    id: 'part-fields',
    section: 'RFC 9111 §4',
    kind: 'required',
    title: 'a stored part is served with its fields, its Date and its age',
    steps: [
      after(60, gets(4, 9, TAG, ['x-a', '1'], ['content-length', '6'])),
      {
        request: [rangeOf(4, 9)],
        expect: { from: 'cache', fields: [TAG, ['x-a', '1'], ['date', -60], ['age', '60']] },
      },
    ],
  },
  ...(
    [
      ['part-before', 0, 3],
      ['part-around', 0, 9],
      ['part-over-its-start', 2, 6],
    ] as const
  ).map(
    ([id, first, last]): ConformanceCase => ({
      id,
      section: 'RFC 9111 §3.3',
      kind: 'required',
      title: `a request for bytes ${first}-${last} goes to the origin if only bytes 4-7 are stored`,
      steps: [gets(4, 7, TAG), fetchesRange(first, last)],
    }),
  ),
  {
    id: 'part-not-whole',
    section: 'RFC 9111 §3.3',
    kind: 'required',
    title: 'a stored part does not serve a request for the full response',
    steps: [gets(4, 9, TAG), PLAIN, STORED_WHOLE],
  },
  {
    id: 'part-not-whole-only-if-cached',
    section: 'RFC 9111 §3.3',
    kind: 'required',
    title: 'a stored part does not serve a request for the full response with only-if-cached',
    steps: [
      gets(0, 4, TAG),
      withRequest([['cache-control', 'only-if-cached']], { expect: { from: 'edge', status: 504 } }),
    ],
  },
  {
    id: 'part-not-whole-failing',
    section: 'RFC 9111 §3.3',
    kind: 'required',
    title: 'a stored part does not serve a request for the full response while the origin fails',
    steps: [gets(0, 4, TAG), { origin: null, expect: { from: 'edge', status: 502 } }],
  },
  {
    id: 'part-head',
    section: 'RFC 9111 §3.3',
    kind: 'required',
    title: 'a stored part does not serve a HEAD request',
    steps: [
      gets(0, 4, TAG),
      {
        method: 'HEAD',
        origin: whole(TAG),
        expect: { from: 'origin', status: 200, absent: ['content-range'], notSent: ['range'] },
      },
    ],
  },
  {
    id: 'part-same-tag-at-client',
    section: 'RFC 9111 §4.3.2',
    kind: 'optimal',
    title: 'a client that already has the representation gets a 304 if a part is stored',
    steps: [
      gets(0, 4, TAG),
      withRequest([['if-none-match', '"x", "a"']], { expect: { from: 'cache', status: 304, fields: [TAG] } }),
    ],
  },
  {
    id: 'part-if-range',
    section: 'RFC 9110 §13.1.5',
    kind: 'required',
    title: 'a request with another tag in If-Range goes to the origin',
    steps: [
      gets(4, 9, TAG),
      { request: [rangeOf(4, 9), ['if-range', '"a"']], expect: { from: 'cache', status: 206 } },
      {
        request: [rangeOf(4, 9), ['if-range', '"b"']],
        origin: whole(['etag', '"c"']),
        expect: {
          from: 'origin',
          status: 200,
          sent: [
            ['range', 'bytes=4-9'],
            ['if-range', '"b"'],
          ],
        },
      },
    ],
  },
  {
    id: 'part-stale',
    section: 'RFC 9111 §4.3.1',
    kind: 'optimal',
    title: 'a stale part is validated with its tag',
    steps: [
      after(7200, gets(4, 9, TAG)),
      {
        request: [rangeOf(4, 9)],
        origin: { ...part(4, 9, TAG), validates: true, fieldsOf304: [HOUR, TAG, ['date', 0]] },
        expect: { from: 'validated', status: 206, body: '456789', sent: [['if-none-match', '"a"']] },
      },
      servedFromRange('bytes=5-6', 5, 6),
    ],
  },
  {
    id: 'part-stale-changed-validator',
    section: 'RFC 9110 §13.1.5',
    kind: 'required',
    title: 'the stored part does not serve If-Range if a 304 changes its Last-Modified',
    steps: [
      after(7200, gets(4, 9, TAG, ['last-modified', 'Wed, 01 Jan 2020 00:00:00 GMT'])),
      {
        request: [rangeOf(4, 9), ['if-range', 'Wed, 01 Jan 2020 00:00:00 GMT']],
        origin: {
          ...part(4, 9, TAG),
          validates: true,
          fieldsOf304: [TAG, ['last-modified', 'Thu, 02 Jan 2020 00:00:00 GMT'], ['date', 0]],
          toPlain: whole(TAG),
        },
        // The third request fetches the whole in the background.
        expect: { from: 'origin', asked: 3 },
      },
    ],
  },
  {
    id: 'part-stale-while-revalidate',
    section: 'RFC 5861 §3',
    kind: 'chosen',
    title: 'a stale part is validated before it is served, despite stale-while-revalidate',
    steps: [
      after(60, {
        request: [rangeOf(4, 9)],
        origin: {
          ...part(4, 9, TAG),
          fields: [
            ['date', 0],
            TAG,
            ['cache-control', 'max-age=30, stale-while-revalidate=600'],
            ['content-range', 'bytes 4-9/10'],
          ],
        },
      }),
      {
        request: [rangeOf(4, 9)],
        origin: { fields: [HOUR, TAG] },
        expect: { from: 'validated', status: 206 },
      },
    ],
  },
  {
    id: 'part-variants',
    section: 'RFC 9111 §4.1',
    kind: 'required',
    title: 'a stored part serves only requests that match its Vary',
    steps: [
      { request: [rangeOf(0, 4), ['foo', '1']], origin: part(0, 4, TAG, ['vary', 'foo']) },
      { ...fetchesRange(0, 4), request: [rangeOf(0, 4), ['foo', '2']] },
    ],
  },
  contradicts('too-short', 'fewer bytes than its Content-Range states', ['content-range', 'bytes 0-5/10']),
  contradicts('too-long', 'more bytes than its Content-Range states', ['content-range', 'bytes 0-3/10']),
  contradicts(
    'length',
    'a contradictory Content-Length',
    ['content-range', 'bytes 0-4/10'],
    ['content-length', '6'],
  ),
  contradicts('backwards', 'an end before its beginning', ['content-range', 'bytes 4-0/10']),
  contradicts('beyond', 'an end beyond the length of the whole', ['content-range', 'bytes 0-4/4']),
  contradicts('unknown-length', 'an unknown length of the whole', ['content-range', 'bytes 0-4/*']),
  contradicts('unit', 'a unit other than bytes', ['content-range', 'lines 0-4/10']),
  contradicts(
    'twice',
    'two Content-Range fields',
    ['content-range', 'bytes 0-4/10'],
    ['content-range', 'bytes 0-4/11'],
  ),
  contradicts('several-parts', 'several ranges in its body', [
    'content-type',
    'multipart/byteranges; boundary=x',
  ]),
  refused('part-private', 'RFC 9111 §3', 'required', 'a private part is not stored', {
    ...part(0, 4, TAG),
    fields: [TAG, ['content-range', 'bytes 0-4/10'], ['cache-control', 'private, max-age=3600']],
  }),
  refused(
    'part-no-freshness',
    'RFC 9111 §4.2.2',
    'chosen',
    'a part without explicit freshness is not stored',
    {
      ...part(0, 4),
      fields: [TAG, ['content-range', 'bytes 0-4/10'], ['last-modified', -86_400 * 100]],
    },
  ),
  {
    id: 'range-ignored',
    section: 'RFC 9110 §14.2',
    kind: 'optimal',
    title: 'the whole is stored if the origin ignores Range',
    steps: [
      { request: [rangeOf(0, 4)], origin: whole(TAG, ['content-length', '10']) },
      STORED_WHOLE,
      servedFromRange('bytes=2-3', 2, 3),
    ],
  },
  {
    id: 'range-garbage-answered-200',
    section: 'RFC 9110 §14.2',
    kind: 'chosen',
    title: 'the response to an invalid Range is not stored',
    steps: [
      { request: [['range', 'bytes=cow']], origin: { ...whole(TAG), body: 'moo', toPlain: whole(TAG) } },
      { origin: whole(TAG), expect: { status: 200, body: FULL_BODY } },
    ],
  },
  completing(
    'part-completed',
    'optimal',
    'the rest is requested and joined to a stored beginning with the same strong tag',
    [TAG],
    part(5, 9, TAG),
    { ...JOINED, sent: REMAINDER_REQUEST_FIELDS },
    STORED_WHOLE,
  ),
  completing(
    'part-completed-fields',
    'required',
    'the fields of the last part replace those of the first',
    [TAG, ['x-a', '1'], ['x-b', '1']],
    part(5, 9, TAG, ['x-a', '2']),
    { ...JOINED, fields: [...JOINED.fields, ['x-a', '2'], ['x-b', '1']] },
    { expect: { from: 'cache', status: 200, body: FULL_BODY, fields: [['x-a', '2']] } },
  ),
  {
    id: 'part-completed-stale',
    section: 'RFC 9111 §3.4',
    kind: 'optimal',
    title: 'the rest is joined to a stale beginning too, because the same tag validates it',
    steps: [
      after(7200, gets(0, 4, TAG)),
      { origin: part(5, 9, TAG), expect: { ...JOINED, sent: REMAINDER_REQUEST_FIELDS } },
      STORED_WHOLE,
    ],
  },
  completing(
    'part-completed-condition',
    'required',
    'the joined response has the length of the whole and no Content-Range',
    [TAG],
    part(5, 9, TAG),
    { ...JOINED },
  ),
  completing(
    'part-replaced',
    'required',
    'a changed representation is sent as a whole and replaces the stored beginning',
    [TAG],
    { ...whole(['etag', '"b"']), body: 'another' },
    { from: 'origin', status: 200, body: 'another', sent: REMAINDER_REQUEST_FIELDS },
    { expect: { from: 'cache', status: 200, body: 'another' } },
  ),
  mismatch('part-other-tag', 'a rest with another strong tag is not joined', part(5, 9, ['etag', '"b"'])),
  mismatch('part-weak-rest', 'a rest with a weak tag is not joined', part(5, 9, WEAK)),
  mismatch('part-no-tag', 'a rest without a tag is not joined', part(5, 9)),
  mismatch('part-gap', 'a rest that begins after a gap is not joined', part(6, 9, TAG)),
  mismatch('part-other-length', 'a rest is not joined if the length of the whole differs', {
    ...part(5, 9),
    fields: [['date', 0], HOUR, TAG, ['content-range', 'bytes 5-9/11']],
  }),
  mismatch(
    'part-other-coding',
    'a rest in another content coding is not joined',
    part(5, 9, TAG, ['content-encoding', 'gzip']),
  ),
  mismatch('part-other-vary', 'a rest with another Vary is not joined', part(5, 9, TAG, ['vary', 'foo'])),
  mismatch('part-rest-416', 'the full response is requested if the origin returns 416 for the rest', {
    status: 416,
    fields: [HOUR],
  }),
  mismatch('part-rest-contradicts', 'a rest with a contradictory Content-Length is not joined', {
    ...part(5, 9, TAG),
    fields: [['date', 0], HOUR, TAG, ['content-range', 'bytes 5-9/10'], ['content-length', '4']],
  }),
  completing(
    'part-rest-error',
    'required',
    'an error response to the request for the rest is forwarded and not stored',
    [TAG],
    { status: 400, fields: [['date', 0], HOUR] },
    { from: 'origin', status: 400, sent: REMAINDER_REQUEST_FIELDS },
    { origin: part(5, 9, TAG), expect: JOINED },
  ),
  completing(
    'part-weak',
    'required',
    'a part with a weak tag is never joined, and the whole is requested instead',
    [WEAK],
    { ...part(5, 9, WEAK), toPlain: whole(WEAK) },
    { from: 'origin', status: 200, body: FULL_BODY, notSent: ['range', 'if-range', 'if-none-match'] },
  ),
  completing(
    'part-no-validator',
    'optimal',
    'the rest of a part without a validator is requested, and the whole if only the rest comes',
    [],
    { ...part(5, 9), toPlain: whole() },
    { from: 'origin', status: 200, body: FULL_BODY, sent: [['range', 'bytes=5-']], notSent: ['if-range'] },
    STORED_WHOLE,
  ),
  {
    id: 'part-other-than-asked',
    section: 'RFC 9110 §15.3.7',
    kind: 'optimal',
    title: 'the position of a part follows from its Content-Range, not from the request',
    steps: [
      { request: [['range', 'bytes=-5']], origin: part(0, 4), expect: { from: 'origin', status: 206 } },
      servedFromRange('bytes=1-2', 1, 2),
      {
        origin: whole(),
        expect: { from: 'origin', status: 200, body: FULL_BODY, sent: [['range', 'bytes=5-']] },
      },
    ],
  },
  completing(
    'part-rest-no-store',
    'required',
    'a rest with no-store is served in the joined response but not stored',
    [TAG],
    {
      ...part(5, 9),
      fields: [TAG, ['content-range', 'bytes 5-9/10'], ['cache-control', 'no-store']],
    },
    { ...JOINED },
    { origin: part(5, 9, TAG), expect: { ...JOINED, sent: REMAINDER_REQUEST_FIELDS } },
  ),
  {
    id: 'part-extended',
    section: 'RFC 9110 §15.3.7.3',
    kind: 'optimal',
    title: 'adjacent and overlapping parts are joined until they make up the whole',
    steps: [
      gets(4, 5, TAG),
      gets(6, 7, TAG),
      servedFromRange('bytes=5-6', 5, 6),
      gets(2, 5, TAG),
      servedFromRange('bytes=2-7', 2, 7),
      gets(0, 3, TAG),
      { ...gets(5, 9, TAG), expect: { from: 'origin' } },
      STORED_WHOLE,
    ],
  },
  {
    id: 'part-not-extended-weak',
    section: 'RFC 9111 §3.4',
    kind: 'required',
    title: 'parts with weak tags are not joined, and only the newer one is kept',
    steps: [gets(4, 5, WEAK), gets(6, 7, WEAK), servedFromRange('bytes=6-7', 6, 7), fetchesRange(5, 6)],
  },
  {
    id: 'part-not-extended-gap',
    section: 'RFC 9111 §3.4',
    kind: 'required',
    title: 'parts with a gap between them are not joined',
    steps: [gets(0, 2, TAG), gets(4, 7, TAG), servedFromRange('bytes=4-7', 4, 7), fetchesRange(1, 7)],
  },
  {
    id: 'part-not-extended-other-tag',
    section: 'RFC 9111 §3.4',
    kind: 'required',
    title: 'parts of different representations are not joined',
    steps: [
      gets(0, 4, TAG),
      gets(5, 7, ['etag', '"b"']),
      servedFromRange('bytes=5-7', 5, 7),
      fetchesRange(0, 4),
    ],
  },
];

// Partial responses (206) of origins: only one with every byte is stored (RFC 9111 §3.3, RFC 9110 §15.3.7).
import type { ConformanceCase, FieldSpec, Step } from '../case.ts';

const HOUR: FieldSpec = ['cache-control', 'max-age=3600'];
const TAG: FieldSpec = ['etag', '"a"'];
/** 10 bytes. */
const FULL_BODY = '0123456789';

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

/** Requests a range that must be served from the stored response. */
const servedFromRange = (range: string, first: number, last: number): Step => ({
  request: [['range', range]],
  expect: {
    from: 'cache',
    status: 206,
    body: FULL_BODY.slice(first, last + 1),
    fields: [['content-range', `bytes ${first}-${last}/10`]],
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

const STORED_WHOLE: Step = {
  expect: { from: 'cache', status: 200, body: FULL_BODY, absent: ['content-range'] },
};

/** A 206 that claims to have every byte, or might have. It must not be reused. */
const contradicts = (id: string, title: string, ...fields: FieldSpec[]): ConformanceCase => ({
  id: `part-${id}`,
  section: 'RFC 9110 §14.4',
  kind: 'required',
  title: `a 206 with ${title} is not stored`,
  steps: [
    {
      request: [rangeOf(0, '')],
      origin: { status: 206, fields: [['date', 0], HOUR, TAG, ...fields], body: FULL_BODY, validates: false },
    },
    PLAIN,
  ],
});

export const PARTS: readonly ConformanceCase[] = [
  {
    id: 'part-not-stored',
    section: 'RFC 9111 §3.3',
    kind: 'chosen',
    title: 'a part does not serve a request for the same range',
    steps: [gets(0, 4, TAG), fetchesRange(0, 4)],
  },
  {
    id: 'part-not-whole',
    section: 'RFC 9111 §3.3',
    kind: 'required',
    title: 'a part does not serve a request for the full response',
    steps: [gets(0, 4, TAG), PLAIN, STORED_WHOLE],
  },
  {
    id: 'part-whole-follows',
    section: 'RFC 9111 §3.3',
    kind: 'chosen',
    title: 'after a part, the full response is fetched and serves every range',
    steps: [
      {
        request: [rangeOf(0, 4)],
        origin: { ...part(0, 4, TAG), toPlain: whole(TAG) },
        expect: { from: 'origin', status: 206, body: '01234' },
        thenSeconds: 1,
      },
      servedFromRange('bytes=6-8', 6, 8),
      STORED_WHOLE,
    ],
  },
  {
    id: 'part-all-bytes',
    section: 'RFC 9110 §15.3.7.3',
    kind: 'optimal',
    title: 'a 206 with every byte is stored as the full response',
    steps: [
      { request: [rangeOf(0, '')], origin: part(0, 9, TAG) },
      STORED_WHOLE,
      servedFromRange('bytes=-3', 7, 9),
    ],
  },
  {
    id: 'part-not-requested',
    section: 'RFC 9111 §3',
    kind: 'chosen',
    title: 'a 206 to a request without Range is not stored, even with every byte',
    steps: [{ origin: part(0, 9, TAG) }, PLAIN],
  },
  contradicts('too-short', 'fewer bytes than its Content-Range states', ['content-range', 'bytes 0-10/11']),
  contradicts('too-long', 'more bytes than its Content-Range states', ['content-range', 'bytes 0-8/9']),
  contradicts(
    'length',
    'a contradictory Content-Length',
    ['content-range', 'bytes 0-9/10'],
    ['content-length', '11'],
  ),
  contradicts('backwards', 'an end before its beginning', ['content-range', 'bytes 9-0/10']),
  contradicts('beyond', 'an end beyond the length of the whole', ['content-range', 'bytes 0-9/9']),
  contradicts('unknown-length', 'an unknown length of the whole', ['content-range', 'bytes 0-9/*']),
  contradicts('unit', 'a unit other than bytes', ['content-range', 'lines 0-9/10']),
  contradicts(
    'twice',
    'two Content-Range fields',
    ['content-range', 'bytes 0-9/10'],
    ['content-range', 'bytes 0-9/11'],
  ),
  contradicts('several-parts', 'several ranges in its body', [
    'content-type',
    'multipart/byteranges; boundary=x',
  ]),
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
];

// When the origin fails (RFC 9111 §4.2.4, RFC 5861), and when a request changes what is stored (RFC 9111 §4.4).
import {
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
const TAG: FieldSpec = ['etag', '"abc"'];
const URL_BASE = 'http://origin.example';

/** A response that has been stale for half a minute, and an origin that then fails in this way. */
const failing = (
  id: string,
  kind: ConformanceCase['kind'],
  title: string,
  directives: string,
  failure: number | null,
  expect: NonNullable<Step['expect']>,
  fields: readonly FieldSpec[] = [TAG],
): ConformanceCase => ({
  id,
  section: 'RFC 9111 §4.2.4',
  kind,
  title,
  steps: [
    after(60, stored(['cache-control', `max-age=30${directives}`], ...fields)),
    { origin: failure === null ? null : { status: failure, validates: false }, expect },
  ],
});

const STALE = { from: 'cache', status: 200, bodyOfStep: 0 } as const;
const REFUSED = { from: 'edge', status: 504 } as const;

const FAILURES: readonly ConformanceCase[] = [
  failing(
    'stale-unreachable',
    'optimal',
    'a stale response is served while the origin is unreachable',
    '',
    null,
    STALE,
  ),
  failing(
    'stale-unreachable-no-validator',
    'optimal',
    'a stale response without a validator is served within its own stale-if-error',
    ', stale-if-error=60',
    null,
    STALE,
    [],
  ),
  ...[429, 500, 502, 503, 504].map((status) =>
    failing(
      `stale-${status}`,
      'optimal',
      `a stale response is served while the origin returns ${status}`,
      '',
      status,
      STALE,
    ),
  ),
  ...[400, 404, 501].map((status) =>
    failing(
      `not-stale-${status}`,
      'required',
      `a ${status} from the origin is forwarded, not replaced by a stale response`,
      '',
      status,
      {
        from: 'origin',
        status,
      },
    ),
  ),
  ...[23, 24].map(
    (hours): ConformanceCase => ({
      id: `stale-if-error-default-${hours}`,
      section: 'RFC 5861 §4',
      kind: 'chosen',
      title: `a response without stale-if-error is ${hours < 24 ? 'still' : 'not'} served ${hours} hours after it went stale`,
      steps: [
        after(hours * 3600 + 30, stored(['cache-control', 'max-age=30'], TAG)),
        { origin: null, expect: hours < 24 ? STALE : { from: 'edge', status: 502 } },
      ],
    }),
  ),
  {
    id: 'stale-if-error-of-client',
    section: 'RFC 5861 §4',
    kind: 'chosen',
    title: 'a client can limit with its own stale-if-error how long a response may have been stale',
    steps: [
      after(60, stored(['cache-control', 'max-age=30'], TAG)),
      withRequest([['cache-control', 'stale-if-error=29']], {
        origin: null,
        expect: { from: 'edge', status: 502 },
      }),
      withRequest([['cache-control', 'stale-if-error=31']], { origin: null, expect: STALE }),
    ],
  },
  {
    id: 'cannot-revalidate-shows-nothing',
    section: 'RFC 9111 §5.2.2.2',
    kind: 'required',
    title: 'the 504 contains nothing of the stored response',
    steps: [
      after(60, stored(['cache-control', 'max-age=30, must-revalidate'], TAG, ['x-a', '1'])),
      { origin: null, expect: { ...REFUSED, body: '', absent: ['etag', 'x-a', 'age'] } },
    ],
  },
  {
    id: 'changed-then-failing',
    section: 'RFC 9111 §4.4',
    kind: 'required',
    title: 'a response that a change has invalidated is not served while the origin fails',
    steps: [
      stored(HOUR, TAG),
      { method: 'POST', origin: { status: 204 } },
      { origin: null, expect: { from: 'edge', status: 502 } },
    ],
  },
  failing(
    'stale-if-error-passed',
    'required',
    'a response is not served after its stale-if-error has passed',
    ', stale-if-error=29',
    null,
    {
      from: 'edge',
      status: 502,
    },
  ),
  failing(
    'stale-if-error-passed-5xx',
    'required',
    'an error of the origin is forwarded after stale-if-error has passed',
    ', stale-if-error=29',
    503,
    { from: 'origin', status: 503 },
  ),
  failing(
    'no-cache-unreachable',
    'required',
    'a client gets 502 for a no-cache response if the origin is unreachable',
    ', no-cache',
    null,
    { from: 'edge', status: 502 },
  ),
  ...['must-revalidate', 'proxy-revalidate', 's-maxage=30'].flatMap((directive) => {
    const id = directive.replace(/=.*/, '');
    return [
      failing(
        `${id}-unreachable`,
        'required',
        `a client gets 504 for a ${directive} response if the origin is unreachable`,
        `, ${directive}`,
        null,
        REFUSED,
      ),
      failing(
        `${id}-503`,
        'required',
        `a 503 of the origin is forwarded instead of a stale ${directive} response`,
        `, ${directive}`,
        503,
        {
          from: 'origin',
          status: 503,
        },
      ),
    ];
  }),
  failing(
    'must-revalidate-over-stale-if-error',
    'required',
    'must-revalidate overrules stale-if-error',
    ', must-revalidate, stale-if-error=600',
    null,
    REFUSED,
  ),
  {
    id: 'must-revalidate-fresh',
    section: 'RFC 9111 §5.2.2.2',
    kind: 'optimal',
    title: 'a fresh must-revalidate response is reused',
    steps: [after(60, stored(['cache-control', 'max-age=3600, must-revalidate'])), REUSED],
  },
  {
    id: 'request-no-cache-unreachable',
    section: 'RFC 9111 §5.2.1.4',
    kind: 'required',
    title: 'a client that requires validation gets no response without it',
    steps: [
      stored(HOUR, TAG),
      withRequest([['cache-control', 'no-cache']], { origin: null, expect: REFUSED }),
    ],
  },
  {
    id: 'unreachable-nothing-stored',
    section: 'RFC 9110 §15.6.3',
    kind: 'required',
    title: 'a client gets 502 if the origin is unreachable and nothing is stored',
    steps: [{ origin: null, expect: { from: 'edge', status: 502 } }],
  },
  {
    id: 'stale-no-warning',
    section: 'RFC 9111 §5.5',
    kind: 'required',
    title: 'the cache adds no Warning field to a stale response',
    steps: [
      after(60, stored(['cache-control', 'max-age=30'], TAG)),
      { origin: null, expect: { from: 'cache', absent: ['warning'] } },
    ],
  },
  {
    id: 'stale-while-revalidate',
    section: 'RFC 5861 §3',
    kind: 'optimal',
    title: 'a stale response is served within stale-while-revalidate',
    steps: [after(60, stored(['cache-control', 'max-age=30, stale-while-revalidate=60'], TAG)), REUSED],
  },
];

/** Stores a response at /stored, makes this request, and then checks whether the response is still stored. */
const changing = (
  id: string,
  kind: ConformanceCase['kind'],
  title: string,
  change: Step,
  outcome: 'reused' | 'fetched',
): ConformanceCase => ({
  id,
  section: 'RFC 9111 §4.4',
  kind,
  title,
  steps: [
    { ...stored(HOUR), url: `${URL_BASE}/stored` },
    { url: `${URL_BASE}/stored`, method: 'POST', ...change },
    { ...(outcome === 'reused' ? REUSED : FETCHED), url: `${URL_BASE}/stored` },
  ],
});

const elsewhere = (name: string, value: string): Step => ({
  url: `${URL_BASE}/a/b`,
  origin: { status: 201, fields: [[name, value]] },
});

const CHANGES: readonly ConformanceCase[] = [
  ...['POST', 'PUT', 'DELETE', 'PATCH', 'MKCOL', 'PROPPATCH'].map((method) =>
    changing(
      `invalidate-${method}`,
      'required',
      `a successful ${method} invalidates the stored response`,
      { method },
      'fetched',
    ),
  ),
  ...['HEAD', 'OPTIONS', 'TRACE', 'PROPFIND'].map((method) =>
    changing(`keep-${method}`, 'optimal', `${method} invalidates nothing`, { method }, 'reused'),
  ),
  ...[200, 204, 302, 399].map((status) =>
    changing(
      `invalidate-${status}`,
      'required',
      `a POST that gets ${status} invalidates the stored response`,
      { origin: { status } },
      'fetched',
    ),
  ),
  ...[400, 404, 500, 503].map((status) =>
    changing(
      `keep-${status}`,
      'optimal',
      `a POST that gets ${status} does not invalidate the stored response`,
      { origin: { status } },
      'reused',
    ),
  ),
  changing(
    'keep-unreachable',
    'optimal',
    'a POST without a response does not invalidate the stored response',
    { origin: null },
    'reused',
  ),
  changing(
    'invalidate-location',
    'optimal',
    'the URL in Location is invalidated',
    elsewhere('location', `${URL_BASE}/stored`),
    'fetched',
  ),
  changing(
    'invalidate-location-relative',
    'optimal',
    'the URL in a relative Location is invalidated',
    elsewhere('location', '../stored#x'),
    'fetched',
  ),
  changing(
    'invalidate-content-location',
    'optimal',
    'the URL in Content-Location is invalidated',
    elsewhere('content-location', '/stored'),
    'fetched',
  ),
  changing(
    'keep-on-error-location',
    'optimal',
    'the URL in the Location of an error is not invalidated',
    { ...elsewhere('location', '/stored'), origin: { status: 500, fields: [['location', '/stored']] } },
    'reused',
  ),
  ...['http://evil.example', 'https://origin.example', 'http://origin.example:81'].map((origin) => {
    const location = `${URL_BASE}/stored`;
    return changing(
      `keep-other-origin-${origin.replace(/\W+/g, '-')}`,
      'required',
      `a response from ${origin} cannot invalidate a URL of another origin`,
      { ...elsewhere('location', location), url: `${origin}/a` },
      'reused',
    );
  }),
  {
    id: 'invalidate-all-variants',
    section: 'RFC 9111 §4.4',
    kind: 'required',
    title: 'all variants of a URL are invalidated',
    steps: [
      withRequest([['foo', '1']], stored(HOUR, ['vary', 'foo'])),
      withRequest([['foo', '2']], stored(HOUR, ['vary', 'foo'])),
      { method: 'DELETE', origin: { status: 204 } },
      withRequest([['foo', '1']], FETCHED),
      withRequest([['foo', '2']], FETCHED),
    ],
  },
];

export const FAILURE_AND_CHANGE: readonly ConformanceCase[] = [...FAILURES, ...CHANGES];

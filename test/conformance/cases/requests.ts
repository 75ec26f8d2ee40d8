// What the request demands: its Cache-Control, its method, its body, its range (RFC 9111 §5.2.1, §4, RFC 9110 §9, §14).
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
const TAG: FieldSpec = ['etag', '"abc"'];

/** A response with a lifetime of an hour is a minute old, and is requested with these fields. */
const minuteOld = (
  id: string,
  section: string,
  title: string,
  request: readonly FieldSpec[],
  outcome: 'reused' | 'fetched' | 'validated',
  fields: readonly FieldSpec[] = [HOUR],
  kind: ConformanceCase['kind'] = 'optimal',
): ConformanceCase => {
  const response = stored(...fields);
  const outcomes: Record<typeof outcome, Step> = {
    reused: REUSED,
    fetched: { ...response, ...FETCHED },
    validated: { ...response, expect: { from: 'validated' } },
  };
  return { id, section, kind, title, steps: [after(60, response), withRequest(request, outcomes[outcome])] };
};

const cacheControl = (value: string): readonly FieldSpec[] => [['cache-control', value]];

/** Requests a URL whose fresh response is stored. The request must reach the origin and leave the stored response unchanged. */
const passes = (id: string, section: string, title: string, step: Step, status = 400): ConformanceCase => ({
  id,
  section,
  kind: 'required',
  title,
  steps: [
    { ...step, origin: { status, fields: [HOUR] }, expect: { from: 'origin', status } },
    stored(HOUR),
    { ...step, origin: { status, fields: [HOUR] }, expect: { from: 'origin', status } },
    { expect: { from: 'cache', status: 200, bodyOfStep: 1 } },
  ],
});

export const REQUESTS: readonly ConformanceCase[] = [
  minuteOld(
    'request-max-age',
    'RFC 9111 §5.2.1.1',
    'max-age=30 refuses a response that is 60 s old',
    cacheControl('max-age=30'),
    'fetched',
  ),
  minuteOld(
    'request-max-age-zero',
    'RFC 9111 §5.2.1.1',
    'max-age=0 causes a validation',
    cacheControl('max-age=0'),
    'validated',
    [HOUR, TAG],
  ),
  minuteOld(
    'request-max-age-enough',
    'RFC 9111 §5.2.1.1',
    'max-age=60 accepts a response that is 60 s old',
    cacheControl('max-age=60'),
    'reused',
  ),
  minuteOld(
    'request-max-age-by-age',
    'RFC 9111 §5.2.1.1',
    'the Age field counts toward max-age',
    cacheControl('max-age=600'),
    'fetched',
    [HOUR, ['age', '1800']],
  ),
  minuteOld(
    'request-max-stale',
    'RFC 9111 §5.2.1.2',
    'max-stale=100 accepts a response that has been stale for 30 s',
    cacheControl('max-stale=100'),
    'reused',
    [['cache-control', 'max-age=30'], TAG],
  ),
  minuteOld(
    'request-max-stale-any',
    'RFC 9111 §5.2.1.2',
    'max-stale without a value accepts any stale response',
    cacheControl('max-stale'),
    'reused',
    [['cache-control', 'max-age=1'], TAG],
  ),
  minuteOld(
    'request-max-stale-too-little',
    'RFC 9111 §5.2.1.2',
    'max-stale=10 refuses a response that has been stale for 30 s',
    cacheControl('max-stale=10'),
    'validated',
    [['cache-control', 'max-age=30'], TAG],
  ),
  minuteOld(
    'request-max-stale-max-age',
    'RFC 9111 §5.2.1.1',
    'max-age can refuse a response that max-stale accepts',
    cacheControl('max-stale=100, max-age=10'),
    'validated',
    [['cache-control', 'max-age=30'], TAG],
  ),
  ...['must-revalidate', 'proxy-revalidate', 's-maxage=30'].map((directive) =>
    minuteOld(
      `request-max-stale-against-${directive.replace(/\W.*/, '')}`,
      'RFC 9111 §4.2.4',
      `max-stale does not overrule ${directive}`,
      cacheControl('max-stale'),
      'validated',
      [['cache-control', `max-age=30, ${directive}`], TAG],
      'required',
    ),
  ),
  minuteOld(
    'request-max-stale-against-no-cache',
    'RFC 9111 §5.2.2.4',
    'max-stale does not overrule no-cache',
    cacheControl('max-stale'),
    'fetched',
    [['cache-control', 'no-cache'], TAG],
    'required',
  ),
  minuteOld(
    'request-min-fresh',
    'RFC 9111 §5.2.1.3',
    'min-fresh=3600 refuses a response that stays fresh for 3540 s',
    cacheControl('min-fresh=3600'),
    'fetched',
  ),
  minuteOld(
    'request-min-fresh-enough',
    'RFC 9111 §5.2.1.3',
    'min-fresh=3540 accepts a response that stays fresh for 3540 s',
    cacheControl('min-fresh=3540'),
    'reused',
  ),
  minuteOld(
    'request-no-cache',
    'RFC 9111 §5.2.1.4',
    'no-cache fetches a response without a validator again',
    cacheControl('no-cache'),
    'fetched',
  ),
  minuteOld(
    'request-no-cache-validates',
    'RFC 9111 §5.2.1.4',
    'no-cache validates the stored response',
    cacheControl('No-Cache'),
    'validated',
    [HOUR, TAG],
  ),
  minuteOld(
    'request-pragma',
    'RFC 9111 §5.4',
    'Pragma: no-cache validates the stored response',
    [['pragma', 'No-Cache']],
    'validated',
    [HOUR, TAG],
  ),
  minuteOld(
    'request-pragma-other',
    'RFC 9111 §5.4',
    'any other Pragma is ignored',
    [['pragma', 'x-no-cache']],
    'reused',
  ),
  minuteOld(
    'request-pragma-beside',
    'RFC 9111 §5.4',
    'Pragma is ignored next to Cache-Control',
    [
      ['pragma', 'no-cache'],
      ['cache-control', 'max-stale'],
    ],
    'reused',
  ),
  minuteOld(
    'request-only-if-cached',
    'RFC 9111 §5.2.1.7',
    'only-if-cached gets the stored response',
    cacheControl('only-if-cached'),
    'reused',
  ),
  {
    id: 'request-only-if-cached-none',
    section: 'RFC 9111 §5.2.1.7',
    kind: 'optimal',
    title: 'only-if-cached gets 504 if no stored response can be used',
    steps: [
      withRequest(cacheControl('only-if-cached'), { expect: { from: 'edge', status: 504 } }),
      after(60, stored(['cache-control', 'max-age=30'], TAG)),
      withRequest(cacheControl('only-if-cached'), { expect: { from: 'edge', status: 504 } }),
      withRequest([...cacheControl('only-if-cached'), ['range', 'bytes=0-0']], {
        expect: { from: 'edge', status: 504 },
      }),
      withRequest(cacheControl('only-if-cached, max-stale'), { expect: { from: 'cache', bodyOfStep: 1 } }),
    ],
  },
  ...(
    [
      [
        'range',
        'RFC 9110 §14.2',
        'a partial response does not serve a request for the full response',
        'bytes=0-3',
        206,
      ],
      [
        'range-nonsense',
        'RFC 9110 §14.2',
        'an error response to a range request is not stored',
        'bytes=cow',
        400,
      ],
      ['range-unsatisfiable', 'RFC 9110 §15.5.17', 'a 416 is not stored', 'bytes=9-', 416],
    ] as const
  ).map(
    ([id, section, title, range, status]): ConformanceCase => ({
      id,
      section,
      kind: 'required',
      title,
      steps: [
        {
          request: [['range', range]],
          origin: { status, fields: [HOUR, ['date', 0], TAG] },
          expect: { from: 'origin', status, sent: [['range', range]] },
        },
        FETCHED,
      ],
    }),
  ),
  passes('fat-get', 'RFC 9110 §9.3.1', 'a GET with a body goes to the origin', {
    request: [['content-length', '7']],
  }),
  passes('fat-get-chunked', 'RFC 9110 §9.3.1', 'a GET with a body of unknown length goes to the origin', {
    request: [['transfer-encoding', 'chunked']],
  }),
  passes('fat-head', 'RFC 9110 §9.3.2', 'a HEAD with a body goes to the origin', {
    method: 'HEAD',
    request: [['content-length', '7']],
  }),
  passes('options', 'RFC 9111 §2', 'OPTIONS goes to the origin', { method: 'OPTIONS' }),
  {
    id: 'get-with-empty-body',
    section: 'RFC 9110 §9.3.1',
    kind: 'optimal',
    title: 'a GET with Content-Length: 0 is served from the cache',
    steps: [stored(HOUR), withRequest([['content-length', '0']], REUSED)],
  },
  {
    id: 'condition-on-a-miss',
    section: 'RFC 9111 §4.3.2',
    kind: 'required',
    title: "the origin's 304 to a client's condition is not stored",
    steps: [
      withRequest([API_KEY, ['if-none-match', '"abc"']], {
        ...stored(HOUR, TAG),
        expect: { from: 'origin', status: 304 },
      }),
      FETCHED,
    ],
  },
];

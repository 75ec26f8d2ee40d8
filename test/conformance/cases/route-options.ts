// What a route can configure where the RFCs leave a choice: lifetimes, serving stale responses, cookies, directives in
// requests, targeted fields, and the cache key.
import {
  after,
  type ConformanceCase,
  FETCHED,
  type FieldSpec,
  REUSED,
  type Step,
  stored,
  under,
  withRequest,
} from '../case.ts';

const HOUR: FieldSpec = ['cache-control', 'max-age=3600'];
const DAY = 86_400;
const MODIFIED_100_DAYS_AGO: FieldSpec = ['last-modified', -100 * DAY];
const TAG: FieldSpec = ['etag', '"a"'];

type Kind = ConformanceCase['kind'];

const reusedOr = (outcome: 'reused' | 'fetched' | 'asked'): Step =>
  outcome === 'asked' ? { expect: { from: 'origin' } } : outcome === 'reused' ? REUSED : FETCHED;

function later(
  id: string,
  section: string,
  kind: Kind,
  title: string,
  seconds: number,
  first: Step,
  outcome: 'reused' | 'fetched' | 'asked',
): ConformanceCase {
  return { id, section, kind, title, steps: [after(seconds, first), reusedOr(outcome)] };
}

const withStatus = (status: number, ...fields: FieldSpec[]): Step => ({
  origin: { status, fields: [['date', 0], ...fields] },
});

const HEURISTICS: readonly ConformanceCase[] = [
  later(
    'heuristic-tenth',
    'RFC 9111 §4.2.2',
    'optimal',
    'a response is fresh for a tenth of the time since its Last-Modified',
    DAY / 10 - 1,
    stored(['last-modified', -DAY]),
    'reused',
  ),
  later(
    'heuristic-over',
    'RFC 9111 §4.2.2',
    'required',
    'a response is stale after a tenth of the time since its Last-Modified',
    DAY / 10,
    stored(['last-modified', -DAY]),
    'asked',
  ),
  later(
    'heuristic-bounded',
    'RFC 9111 §4.2.2',
    'chosen',
    'a heuristic lifetime is never longer than a day',
    DAY,
    stored(MODIFIED_100_DAYS_AGO),
    'asked',
  ),
  later(
    'heuristic-not-beside-explicit',
    'RFC 9111 §4.2.2',
    'required',
    'a response with an explicit lifetime has no heuristic lifetime',
    60,
    stored(['cache-control', 'max-age=1'], MODIFIED_100_DAYS_AGO),
    'asked',
  ),
  later(
    'heuristic-not-beside-bad-expires',
    'RFC 9111 §5.3',
    'required',
    'a response with an invalid Expires has no heuristic lifetime',
    60,
    stored(['expires', '0'], MODIFIED_100_DAYS_AGO),
    'asked',
  ),
  later(
    'heuristic-future-date',
    'RFC 9111 §4.2.2',
    'chosen',
    'a Last-Modified after Date gives no heuristic lifetime',
    60,
    stored(['last-modified', DAY]),
    'asked',
  ),
  ...[200, 203, 204, 300, 301, 308, 404, 405, 410, 414, 501].map((status) =>
    later(
      `heuristic-status-${status}`,
      'RFC 9110 §15.1',
      'optimal',
      `a ${status} may have a heuristic lifetime`,
      status < 400 ? 60 : 4,
      withStatus(status, MODIFIED_100_DAYS_AGO),
      'reused',
    ),
  ),
  ...[201, 202, 302, 303, 307, 400, 403, 500, 503, 599].map((status) =>
    later(
      `heuristic-not-status-${status}`,
      'RFC 9111 §4.2.2',
      'required',
      `a ${status} has no heuristic lifetime`,
      60,
      withStatus(status, MODIFIED_100_DAYS_AGO),
      'fetched',
    ),
  ),
  later(
    'heuristic-public-status',
    'RFC 9111 §4.2.2',
    'optimal',
    'a 302 with public may have a heuristic lifetime',
    60,
    withStatus(302, MODIFIED_100_DAYS_AGO, ['cache-control', 'public']),
    'reused',
  ),
];

const [heuristicTenth] = HEURISTICS;

const targeted = (
  id: string,
  kind: Kind,
  title: string,
  outcome: 'reused' | 'fetched',
  ...fields: FieldSpec[]
): ConformanceCase => later(id, 'RFC 9213 §2.2', kind, title, 60, stored(...fields), outcome);

const TARGETED: readonly ConformanceCase[] = [
  targeted('targeted-stale', 'required', 'a targeted field can shorten the lifetime', 'fetched', HOUR, [
    'cdn-cache-control',
    'max-age=1',
  ]),
  targeted('targeted-no-store', 'required', 'no-store in a targeted field forbids storing', 'fetched', HOUR, [
    'cdn-cache-control',
    'no-store',
  ]),
  targeted('targeted-private', 'required', 'private in a targeted field forbids storing', 'fetched', HOUR, [
    'cdn-cache-control',
    'private, max-age=3600',
  ]),
  targeted(
    'targeted-over-no-store',
    'optimal',
    'no-store in Cache-Control is ignored next to a targeted field',
    'reused',
    ['cache-control', 'no-store'],
    ['cdn-cache-control', 'max-age=3600'],
  ),
  targeted(
    'targeted-over-expires',
    'required',
    'Expires is ignored next to a targeted field',
    'fetched',
    ['expires', 3600],
    ['cdn-cache-control', 'must-revalidate'],
  ),
  targeted(
    'targeted-own-first',
    'optimal',
    'the more specific targeted field wins',
    'reused',
    ['cdn-cache-control', 'no-store'],
    ['roundel-cdn-cache-control', 'max-age=3600'],
  ),
  targeted(
    'targeted-void-next',
    'required',
    'if a targeted field is invalid, the next one applies, and not Cache-Control',
    'fetched',
    HOUR,
    ['roundel-cdn-cache-control', 'max-age=3600, ???'],
    ['cdn-cache-control', 'max-age=1'],
  ),
  targeted('targeted-empty', 'required', 'an empty targeted field is ignored', 'reused', HOUR, [
    'cdn-cache-control',
    '',
  ]),
  targeted(
    'targeted-parameters',
    'optimal',
    'parameters of directives in a targeted field are ignored',
    'reused',
    ['cache-control', 'max-age=1'],
    ['cdn-cache-control', 'max-age=3600;x=1;y, foo=bar'],
  ),
  ...[
    ['upper-case', 'Max-Age=1'],
    ['string', 'max-age="1"'],
    ['decimal', 'max-age=1.0'],
    ['negative', 'max-age=-1'],
    ['bare', 'max-age'],
    ['garbage', 'max-age=1, ???'],
    ['false', 'no-store=?0'],
  ].map(([name, value]) =>
    targeted(
      `targeted-void-${name}`,
      'chosen',
      `a targeted field with ${value} is ignored as a whole`,
      'reused',
      HOUR,
      ['cdn-cache-control', value ?? ''],
    ),
  ),
];

const SWR = 'RFC 5861 §3';
const windowed: FieldSpec = ['cache-control', 'max-age=30, stale-while-revalidate=60'];

const WINDOWS: readonly ConformanceCase[] = [
  later(
    'stale-while-revalidate-over',
    SWR,
    'required',
    'a stale response is not served after its stale-while-revalidate has passed',
    90,
    stored(windowed, TAG),
    'asked',
  ),
  {
    id: 'stale-while-revalidate-refreshes',
    section: SWR,
    kind: 'optimal',
    title: 'a stale response is refreshed in the background, and the next client gets the new one',
    steps: [
      after(60, stored(windowed)),
      { ...stored(windowed), ...REUSED, thenSeconds: 10 },
      { expect: { from: 'cache', bodyOfStep: 1 } },
    ],
  },
  later(
    'stale-while-revalidate-beside-s-maxage',
    'RFC 9111 §5.2.2.10',
    'chosen',
    'stale-while-revalidate applies to a response with s-maxage too',
    60,
    stored(['cache-control', 's-maxage=30, stale-while-revalidate=60']),
    'reused',
  ),
  {
    id: 'late-within-window',
    section: SWR,
    kind: 'optimal',
    title: 'a response that was stale on arrival is served within its stale-while-revalidate',
    steps: [{ ...stored(windowed), delaySeconds: 40 }, REUSED],
  },
  ...['must-revalidate', 'proxy-revalidate'].map((directive) =>
    later(
      `stale-while-revalidate-${directive.split('=')[0]}`,
      'RFC 9111 §4.2.4',
      'required',
      `${directive} wins over stale-while-revalidate`,
      60,
      stored(['cache-control', `max-age=30, stale-while-revalidate=60, ${directive}`], TAG),
      'asked',
    ),
  ),
  {
    id: 'stale-while-revalidate-request-no-cache',
    section: 'RFC 9111 §5.2.1.4',
    kind: 'required',
    title: 'a client can demand validation within stale-while-revalidate',
    steps: [
      after(60, stored(windowed, TAG)),
      withRequest([['cache-control', 'no-cache']], { expect: { from: 'origin' } }),
    ],
  },
  ...under({ policy: { staleWhileRevalidateSeconds: 60 } }, [
    later(
      'route-window-beside-s-maxage',
      'RFC 9111 §5.2.2.10',
      'chosen',
      'the stale-while-revalidate of a route applies to a response with s-maxage too',
      60,
      stored(['cache-control', 's-maxage=30']),
      'reused',
    ),
    later(
      'route-window',
      SWR,
      'chosen',
      'a route can set stale-while-revalidate',
      60,
      stored(['cache-control', 'max-age=30'], TAG),
      'reused',
    ),
    later(
      'route-window-over',
      SWR,
      'chosen',
      "a stale response is not served after the route's stale-while-revalidate has passed",
      90,
      stored(['cache-control', 'max-age=30'], TAG),
      'asked',
    ),
    later(
      'route-window-own',
      SWR,
      'chosen',
      'the stale-while-revalidate of a response wins over that of the route',
      60,
      stored(['cache-control', 'max-age=30, stale-while-revalidate=0'], TAG),
      'asked',
    ),
  ]),
  ...under({ policy: { staleIfErrorSeconds: 0 } }, [
    {
      id: 'route-no-stale-if-error',
      section: 'RFC 5861 §4',
      kind: 'chosen',
      title: 'a route can forbid stale responses while the origin fails',
      steps: [
        after(60, stored(['cache-control', 'max-age=30'], TAG)),
        { origin: null, expect: { from: 'edge', status: 502 } },
      ],
    },
  ]),
];

const COOKIE: FieldSpec = ['set-cookie', 'a=1'];

const ROUTE: readonly ConformanceCase[] = [
  ...(heuristicTenth
    ? under({ policy: { heuristics: false } }, [
        {
          ...heuristicTenth,
          id: 'heuristics-off',
          kind: 'chosen',
          title: 'a route can switch off heuristic lifetimes',
          steps: [after(60, stored(['last-modified', -DAY])), reusedOr('asked')],
        },
      ])
    : []),
  ...under({ policy: { defaultTtlSeconds: 100 } }, [
    later(
      'default-ttl',
      'RFC 9111 §4.2',
      'chosen',
      'a route can set a lifetime for responses that state none',
      99,
      stored(),
      'reused',
    ),
    later(
      'default-ttl-over',
      'RFC 9111 §4.2',
      'chosen',
      'a response is stale after the lifetime of the route',
      100,
      stored(),
      'fetched',
    ),
    later(
      'default-ttl-not-over-explicit',
      'RFC 9111 §4.2',
      'chosen',
      'the lifetime of a response wins over that of the route',
      60,
      stored(['cache-control', 'max-age=1']),
      'fetched',
    ),
    later(
      'default-ttl-no-store',
      'RFC 9111 §3',
      'required',
      'no-store wins over the lifetime of the route',
      1,
      stored(['cache-control', 'no-store']),
      'fetched',
    ),
    later(
      'default-ttl-status',
      'RFC 9111 §3',
      'chosen',
      'the lifetime of the route does not apply to errors that are not cacheable by default',
      1,
      withStatus(500),
      'fetched',
    ),
    later(
      'default-ttl-cookie',
      'RFC 9111 §7.3',
      'chosen',
      'the lifetime of the route does not apply to responses that set a cookie',
      1,
      stored(COOKIE),
      'fetched',
    ),
  ]),
  ...under({ policy: { defaultTtlSeconds: 100, statusTtlSeconds: { '404': 10, '500': 5, '301': 0 } } }, [
    later(
      'status-ttl',
      'RFC 9111 §4.2',
      'chosen',
      'a response is stale after the lifetime that the route sets for its status, despite a longer default',
      10,
      withStatus(404),
      'fetched',
    ),
    later(
      'status-ttl-in-time',
      'RFC 9111 §4.2',
      'chosen',
      'a response is fresh within the lifetime that the route sets for its status',
      9,
      withStatus(404),
      'reused',
    ),
    later(
      'status-ttl-error',
      'RFC 9111 §4.2',
      'chosen',
      'a route can set a lifetime for an error status',
      4,
      withStatus(500),
      'reused',
    ),
    later(
      'status-ttl-zero',
      'RFC 9111 §4.2',
      'chosen',
      'a lifetime of 0 for a status makes the response stale at once',
      1,
      withStatus(301, TAG),
      'asked',
    ),
  ]),
  ...under({ policy: { setCookie: 'keep' } }, [
    {
      id: 'set-cookie-keep',
      section: 'RFC 9111 §7.3',
      kind: 'chosen',
      title: 'with setCookie "keep", all clients get the stored cookies, and those of a 304',
      steps: [
        { ...stored(['cache-control', 'max-age=60'], TAG, COOKIE), thenSeconds: 120 },
        {
          origin: { fields: [['cache-control', 'max-age=60'], TAG, ['set-cookie', 'a=2']] },
          expect: { from: 'validated', fields: [['set-cookie', 'a=2']] },
        },
        { expect: { from: 'cache', fields: [['set-cookie', 'a=2']] } },
      ],
    },
    {
      id: 'set-cookie-keep-not-modified',
      section: 'RFC 9111 §7.3',
      kind: 'chosen',
      title: 'even with setCookie "keep", a 304 from the cache has no stored cookie',
      steps: [
        stored(HOUR, TAG, COOKIE),
        { expect: { from: 'cache', fields: [COOKIE] } },
        withRequest([['if-none-match', '*']], {
          expect: { from: 'cache', status: 304, absent: ['set-cookie'] },
        }),
      ],
    },
  ]),
  ...under({ policy: { setCookie: 'strip', defaultTtlSeconds: 60 } }, [
    {
      id: 'set-cookie-strip-default-ttl',
      section: 'RFC 9111 §7.3',
      kind: 'chosen',
      title: 'with setCookie "strip", a response with a lifetime from the route is stored without its cookie',
      steps: [stored(COOKIE), { expect: { ...REUSED.expect, absent: ['set-cookie'] } }],
    },
  ]),
  ...under({ policy: { setCookie: 'strip' } }, [
    {
      id: 'set-cookie-strip',
      section: 'RFC 9111 §7.3',
      kind: 'chosen',
      title: 'with setCookie "strip", a response is stored without its cookie',
      steps: [
        { ...stored(HOUR, COOKIE), expect: { fields: [COOKIE] } },
        { expect: { ...REUSED.expect, absent: ['set-cookie'] } },
      ],
    },
  ]),
  ...under({ policy: { setCookie: 'bypass' } }, [
    later(
      'set-cookie-bypass',
      'RFC 9111 §7.3',
      'chosen',
      'with setCookie "bypass", a response with a cookie is not stored',
      1,
      stored(HOUR, COOKIE),
      'fetched',
    ),
  ]),
  ...under({ policy: { requestDirectives: false } }, [
    ...['no-cache', 'max-age=0', 'min-fresh=9999', 'no-store'].map(
      (directive): ConformanceCase => ({
        id: `request-${directive.split('=')[0]}-ignored`,
        section: 'RFC 9111 §5.2.1',
        kind: 'chosen',
        title: `a route can ignore ${directive} in requests`,
        steps: [
          withRequest([['cache-control', directive]], stored(HOUR)),
          withRequest([['cache-control', directive]], REUSED),
        ],
      }),
    ),
    {
      id: 'request-pragma-ignored',
      section: 'RFC 9111 §5.4',
      kind: 'chosen',
      title: 'a route can ignore Pragma in requests',
      steps: [stored(HOUR), withRequest([['pragma', 'no-cache']], REUSED)],
    },
    {
      id: 'request-only-if-cached-ignored',
      section: 'RFC 9111 §5.2.1.7',
      kind: 'chosen',
      title: 'a route can ignore only-if-cached in requests',
      steps: [withRequest([['cache-control', 'only-if-cached']], { expect: { from: 'origin' } })],
    },
  ]),
];

const url = (query: string) => `http://origin.example/a${query}`;

function keyed(
  id: string,
  title: string,
  key: NonNullable<ConformanceCase['key']>,
  first: Pick<Step, 'url' | 'request'>,
  second: Pick<Step, 'url' | 'request'>,
  outcome: 'reused' | 'fetched',
): ConformanceCase {
  return {
    id,
    section: 'RFC 9111 §2',
    kind: 'chosen',
    title,
    key,
    steps: [
      { ...stored(HOUR), ...first },
      { ...reusedOr(outcome), ...second },
    ],
  };
}

const IPHONE: FieldSpec = [
  'user-agent',
  'Mozilla/5.0 (iPhone; CPU iPhone OS 19_0 like Mac OS X) Mobile/15E148',
];
const PIXEL: FieldSpec = [
  'user-agent',
  'Mozilla/5.0 (Linux; Android 16; Pixel 10) Chrome/142.0 Mobile Safari/537.36',
];
const LINUX: FieldSpec = ['user-agent', 'Mozilla/5.0 (X11; Linux x86_64) Firefox/144.0'];

const KEYS: readonly ConformanceCase[] = [
  keyed(
    'key-query-none',
    'a route can leave the query out of the key',
    { query: 'none' },
    { url: url('?a=1') },
    { url: url('') },
    'reused',
  ),
  keyed(
    'key-include',
    'a parameter that is not on the include list is not part of the key',
    { query: { include: ['a'] } },
    { url: url('?a=1&b=2') },
    { url: url('?b=3&a=1') },
    'reused',
  ),
  keyed(
    'key-include-named',
    'a parameter on the include list is part of the key',
    { query: { include: ['a'] } },
    { url: url('?a=1') },
    { url: url('?a=2') },
    'fetched',
  ),
  keyed(
    'key-exclude',
    'an excluded parameter is not part of the key',
    { query: { exclude: ['utm'] } },
    { url: url('?a=1&utm=2') },
    { url: url('?utm=3&a=1') },
    'reused',
  ),
  keyed(
    'key-exclude-encoded',
    'an excluded parameter is recognized in any percent-encoding',
    { query: { exclude: ['utm x'] } },
    { url: url('?a=1&utm%20x=2') },
    { url: url('?a=1&ut%6D+x=3') },
    'reused',
  ),
  keyed(
    'key-exclude-cloaked',
    'an excluded parameter stays in the key if its value may hide another parameter',
    { query: { exclude: ['utm'] } },
    { url: url('?a=1&utm=2;a=evil') },
    { url: url('?a=1') },
    'fetched',
  ),
  keyed(
    'key-order',
    'the order of parameters is part of the key',
    {},
    { url: url('?a=1&b=2') },
    { url: url('?b=2&a=1') },
    'fetched',
  ),
  keyed(
    'key-sorted',
    'a route can sort the parameters in the key',
    { sortQuery: true },
    { url: url('?a=1&b=2') },
    { url: url('?b=2&a=1') },
    'reused',
  ),
  keyed(
    'key-sorted-same-name',
    'parameters with the same name are never sorted',
    { sortQuery: true },
    { url: url('?a=1&a=2') },
    { url: url('?a=2&a=1') },
    'fetched',
  ),
  keyed(
    'key-header',
    'a header in the key separates responses without Vary',
    { headers: ['X-Currency'] },
    { request: [['x-currency', 'eur']] },
    { request: [['x-currency', 'usd']] },
    'fetched',
  ),
  keyed(
    'key-header-same',
    'a response is reused for the same value of a header in the key',
    { headers: ['X-Currency'] },
    { request: [['x-currency', 'eur']] },
    {
      request: [
        ['x-currency', 'eur'],
        ['x', '1'],
      ],
    },
    'reused',
  ),
  keyed(
    'key-header-absent',
    'a missing header in the key differs from an empty one',
    { headers: ['X-Currency'] },
    {},
    { request: [['x-currency', '']] },
    'fetched',
  ),
  keyed(
    'key-cookie',
    'a cookie in the key separates responses',
    { cookies: ['tier'] },
    { request: [['cookie', 'tier=gold; a=1']] },
    { request: [['cookie', 'tier=free; a=1']] },
    'fetched',
  ),
  keyed(
    'key-cookie-other',
    'cookies that are not in the key do not separate responses',
    { cookies: ['tier'] },
    { request: [['cookie', 'tier=gold']] },
    { request: [['cookie', 'a=2; tier=gold']] },
    'reused',
  ),
  keyed(
    'key-device',
    'a route can separate responses by kind of device',
    { device: true },
    { request: [IPHONE] },
    { request: [LINUX] },
    'fetched',
  ),
  keyed(
    'key-device-same',
    'devices of the same kind share a response',
    { device: true },
    { request: [IPHONE] },
    { request: [PIXEL] },
    'reused',
  ),
];

const WITHOUT_TTL: Readonly<Record<string, readonly FieldSpec[]>> = {
  silent: [],
  etag: [TAG],
  'max-age': [['cache-control', 'max-age=0']],
  public: [['cache-control', 'public, max-age=0'], TAG],
  expires: [
    ['expires', '0'],
    ['pragma', 'no-cache'],
  ],
  'just-modified': [['last-modified', -1]],
};
const OWN_RESPONSE: Step = { origin: { body: 'own' }, expect: { from: 'origin', body: 'own' } };
const STALE_USES: Readonly<Record<string, Step>> = {
  next: OWN_RESPONSE,
  'max-stale': { ...OWN_RESPONSE, request: [['cache-control', 'max-stale']] },
  error: { origin: { status: 503 }, expect: { status: 503 } },
};
const HOUR_WINDOWS = { staleWhileRevalidateSeconds: 3_600, staleIfErrorSeconds: 3_600 };

const TTL_NEEDED = Object.entries(STALE_USES).flatMap(([use, step]): ConformanceCase[] => {
  const common = { section: 'RFC 9111 §4.2.4', kind: 'chosen' } as const;
  return [
    ...Object.entries(WITHOUT_TTL).map(([name, fields]) => ({
      ...common,
      id: `no-ttl-${name}-${use}`,
      title: `a response without a TTL (${name}) is not served stale (${use})`,
      policy: HOUR_WINDOWS,
      steps: [after(5, stored(...fields)), step],
    })),
    ...(
      [
        ['origin', {}, 'max-age=1'],
        ['default', { defaultTtlSeconds: 1 }, 'public'],
        ['minimum', { minTtlSeconds: 1 }, 'max-age=0'],
        ['directive', {}, 'max-age=0, stale-while-revalidate=60'],
      ] as const
    ).map(([name, policy, control]) => ({
      ...common,
      id: `ttl-${name}-${use}`,
      title: `a response is served stale (${use}) if that is allowed (${name})`,
      policy: { ...HOUR_WINDOWS, ...policy },
      steps: [after(5, stored(['cache-control', control])), { ...step, ...REUSED }],
    })),
  ];
});

const REFUSALS = [406, 412, 429].flatMap((status) =>
  [false, true].map(
    (isListed): ConformanceCase => ({
      id: `refusal-${status}${isListed ? '-listed' : ''}`,
      section: 'RFC 9111 §3',
      kind: 'chosen',
      title: `a ${status} with a TTL ${isListed ? 'is shared if the route lists it' : 'reaches no other client'}`,
      policy: { statusTtlSeconds: { [isListed ? status : 404]: 60 } },
      steps: [{ origin: { status, fields: [HOUR] } }, isListed ? REUSED : FETCHED],
    }),
  ),
);

export const ROUTE_OPTIONS: readonly ConformanceCase[] = [
  ...HEURISTICS,
  ...TARGETED,
  ...WINDOWS,
  ...TTL_NEEDED,
  ...REFUSALS,
  ...ROUTE,
  ...KEYS,
];

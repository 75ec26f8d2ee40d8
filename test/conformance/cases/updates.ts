// What HEAD and unsafe requests do to stored responses, which languages match Accept-Language, and which responses to
// requests with cookies are stored.
import {
  after,
  type ConformanceCase,
  FETCHED,
  type FieldSpec,
  REUSED,
  stored,
  withRequest,
} from '../case.ts';

const MINUTE: FieldSpec = ['cache-control', 'max-age=60'];
const HOUR: FieldSpec = ['cache-control', 'max-age=3600'];
const TAG: FieldSpec = ['etag', '"abc"'];
const COOKIE: FieldSpec = ['cookie', 'who=1'];

/** A response is stored for a minute. Two minutes later a HEAD gets this response, and then a GET follows. */
const byHead = (
  id: string,
  kind: ConformanceCase['kind'],
  title: string,
  before: readonly FieldSpec[],
  head: { readonly status?: number; readonly fields: readonly FieldSpec[] },
  then: ConformanceCase['steps'][number],
): ConformanceCase => ({
  id,
  section: 'RFC 9111 §4.3.5',
  kind,
  title,
  steps: [
    after(120, stored(MINUTE, ...before)),
    { method: 'HEAD', origin: { ...head, fields: [['date', 0], ...head.fields], validates: false } },
    then,
  ],
});

/** The same while the response is fresh: no-cache makes the HEAD reach the origin. */
const byForcedHead = (
  id: string,
  title: string,
  head: { readonly status?: number; readonly fields: readonly FieldSpec[] },
  then: ConformanceCase['steps'][number],
): ConformanceCase => ({
  id,
  section: 'RFC 9111 §4.3.5',
  kind: 'optimal',
  title,
  steps: [
    stored(HOUR, TAG),
    {
      method: 'HEAD',
      request: [['cache-control', 'no-cache']],
      origin: { ...head, fields: [['date', 0], ...head.fields], validates: false },
      thenSeconds: 1,
    },
    then,
  ],
});

const byLanguage = (
  id: string,
  language: string,
  acceptLanguage: string,
  outcome: 'reused' | 'fetched',
): ConformanceCase => ({
  id,
  section: 'RFC 9111 §4.1',
  kind: outcome === 'reused' ? 'optimal' : 'chosen',
  title: `a response in "${language}" to "fr;q=0.5, en" is ${outcome} for Accept-Language: ${acceptLanguage}`,
  steps: [
    withRequest(
      [['accept-language', 'fr;q=0.5, en']],
      stored(HOUR, ['vary', 'Accept-Language'], ['content-language', language]),
    ),
    withRequest([['accept-language', acceptLanguage]], outcome === 'reused' ? REUSED : FETCHED),
  ],
});

const withCookies = (
  id: string,
  fields: readonly FieldSpec[],
  outcome: ConformanceCase['steps'][number],
): ConformanceCase => ({
  id,
  section: 'RFC 9111 §3',
  kind: 'chosen',
  title: `a response with ${fields.map(([name, value]) => `${name}: ${value}`).join(', ')} to a request with cookies is ${outcome === REUSED ? 'reused' : outcome === FETCHED ? 'not reused' : 'validated each time'}`,
  steps: [withRequest([COOKIE], stored(...fields)), outcome],
});

export const UPDATES: readonly ConformanceCase[] = [
  byHead(
    'head-renews',
    'optimal',
    'a HEAD with the same tag renews the stored response',
    [TAG],
    { fields: [TAG, HOUR] },
    REUSED,
  ),
  byHead(
    'head-renews-fields',
    'optimal',
    'a HEAD that renews the stored response updates its fields',
    [TAG, ['x-a', '1']],
    { fields: [TAG, HOUR, ['x-a', '2']] },
    { expect: { from: 'cache', bodyOfStep: 0, fields: [['x-a', '2']] } },
  ),
  byHead(
    'head-other-tag',
    'required',
    'a HEAD with another tag does not renew the stored response',
    [TAG],
    { fields: [['etag', '"new"'], HOUR] },
    { ...stored(HOUR), expect: { from: 'origin' } },
  ),
  byHead(
    'head-other-length',
    'required',
    'a HEAD with another length does not renew the stored response',
    [TAG],
    { fields: [TAG, HOUR, ['content-length', '99999']] },
    { ...stored(HOUR), expect: { from: 'origin' } },
  ),
  byHead(
    'head-says-nothing',
    'chosen',
    'a HEAD with neither validator nor length does not renew the stored response',
    [],
    { fields: [HOUR] },
    FETCHED,
  ),
  byHead(
    'head-forbids',
    'required',
    'a HEAD with no-store does not renew the stored response',
    [],
    {
      fields: [
        ['cache-control', 'no-store'],
        ['last-modified', 0],
      ],
    },
    FETCHED,
  ),
  byForcedHead(
    'head-makes-stale',
    'a HEAD with another tag makes the stored response stale',
    { fields: [['etag', '"new"']] },
    {
      ...stored(HOUR, ['etag', '"new"']),
      expect: { from: 'origin' },
    },
  ),
  byForcedHead(
    'head-gone',
    'a HEAD that gets 410 leaves a fresh response, since only its client may be refused',
    { status: 410, fields: [] },
    REUSED,
  ),
  byForcedHead(
    'head-error',
    'a HEAD that gets 400 leaves the stored response as it is',
    { status: 400, fields: [] },
    REUSED,
  ),
  byLanguage('language-same', 'en', 'fr;q=0.5,en', 'reused'),
  byLanguage('language-best', 'en', 'en', 'fetched'),
  byLanguage('language-best-of-many', 'en', 'de;q=0.9, en, fr;q=0.1', 'fetched'),
  byLanguage('language-other', 'en', 'de, en;q=0.9', 'fetched'),
  withCookies('cookie-etag', [TAG], FETCHED),
  withCookies('cookie-last-modified', [['last-modified', -86_400 * 100]], FETCHED),
  withCookies('cookie-max-age', [HOUR], FETCHED),
  withCookies('cookie-expires', [['expires', 3600]], FETCHED),
  withCookies(
    'cookie-public',
    [
      ['cache-control', 'public'],
      ['last-modified', -86_400 * 100],
    ],
    FETCHED,
  ),
  withCookies('cookie-public-max-age', [['cache-control', 'public, max-age=3600']], REUSED),
  withCookies('cookie-public-no-cache', [['cache-control', 'public, no-cache'], TAG], FETCHED),
  withCookies('cookie-no-cache', [['cache-control', 'no-cache'], TAG], FETCHED),
  {
    id: 'purge-method',
    section: 'RFC 9111 §4.4',
    kind: 'chosen',
    title: 'a PURGE request from a client removes nothing',
    steps: [stored(HOUR), { method: 'PURGE', origin: { status: 200 } }, REUSED],
  },
  {
    id: 'unknown-method',
    section: 'RFC 9111 §4.4',
    kind: 'required',
    title: 'a request with an unknown method removes the stored response of its URL',
    // The runtime rejects methods that it does not know itself.
    steps: [stored(HOUR), { method: 'NOTIFY', origin: { status: 200 } }, FETCHED],
  },
  ...['400', '413', '417', '431', '501'].map(
    (status): ConformanceCase => ({
      id: `odd-request-${status}`,
      section: 'RFC 9111 §3',
      kind: 'chosen',
      title: `a fresh ${status} response to a request with 10 KB of fields is not stored`,
      steps: [
        withRequest([['x-large', 'x'.repeat(10_000)]], {
          origin: { status: Number(status), fields: [HOUR, ['date', 0]] },
        }),
        FETCHED,
      ],
    }),
  ),
];

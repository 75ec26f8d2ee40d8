// Which responses may be stored at all (RFC 9111 §3).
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
const AUTH: readonly FieldSpec[] = [['authorization', 'Bearer one']];

const not = (
  id: string,
  section: string,
  cacheControl: string,
  kind: ConformanceCase['kind'] = 'required',
): ConformanceCase => ({
  id,
  section,
  kind,
  title: `a response with "Cache-Control: ${cacheControl}" is not stored`,
  steps: [stored(['cache-control', cacheControl]), FETCHED],
});

const byStatus = (status: number, reused: boolean): ConformanceCase => ({
  id: `status-${status}-${reused ? 'reused' : 'not-stored'}`,
  section: 'RFC 9111 §3',
  kind: reused ? 'optimal' : 'required',
  title: `a ${status} with explicit freshness is ${reused ? 'reused' : 'not stored'}`,
  steps: [
    { origin: { status, fields: [HOUR, ['date', 0]] } },
    reused ? { expect: { ...REUSED.expect, status } } : FETCHED,
  ],
});

const byAuthorization = (directives: string, outcome: 'reused' | 'fetched'): ConformanceCase => ({
  id: `authorization-${directives.replace(/\W+/g, '-')}`,
  section: 'RFC 9111 §3.5',
  kind: outcome === 'reused' ? 'optimal' : 'required',
  title: `a response with ${directives} to a request with Authorization is ${outcome === 'reused' ? 'reused' : 'not reused'}`,
  steps: [withRequest(AUTH, stored(['cache-control', directives])), outcome === 'reused' ? REUSED : FETCHED],
});

const POST: Pick<Step, 'method' | 'url'> = { method: 'POST', url: 'http://origin.example/a?b' };

const POSTS: readonly ConformanceCase[] = [
  {
    id: 'post-located',
    section: 'RFC 9110 §9.3.3',
    kind: 'chosen',
    title:
      'a response to a POST removes the stored one, and does not replace it even if it names its own URL',
    steps: [
      { ...stored(HOUR), url: POST.url ?? '' },
      { ...POST, origin: { fields: [HOUR, ['content-location', '/a?b']] }, expect: { from: 'origin' } },
      { ...FETCHED, url: POST.url ?? '' },
    ],
  },
  {
    id: 'put-located',
    section: 'RFC 9110 §9.3.4',
    kind: 'required',
    title: 'the response to a PUT does not serve a GET',
    steps: [
      { ...POST, method: 'PUT', origin: { fields: [HOUR, ['content-location', '/a?b']] } },
      { ...FETCHED, url: POST.url ?? '' },
    ],
  },
];

export const STORING: readonly ConformanceCase[] = [
  ...POSTS,
  not('no-store', 'RFC 9111 §5.2.2.5', 'no-store'),
  not('no-store-case', 'RFC 9111 §5.2.2.5', 'No-StOrE'),
  not('no-store-beside-max-age', 'RFC 9111 §5.2.2.5', 'max-age=3600, no-store'),
  not('no-store-argument', 'RFC 9111 §5.2.2.5', 'no-store="x", max-age=3600'),
  not('private', 'RFC 9111 §5.2.2.7', 'private, max-age=3600'),
  not('private-case', 'RFC 9111 §5.2.2.7', 'Private, max-age=3600'),
  not('private-beside-s-maxage', 'RFC 9111 §5.2.2.7', 's-maxage=3600, private'),
  not('private-empty', 'RFC 9111 §5.2.2.7', 'private=, max-age=3600', 'chosen'),
  not('private-unquoted', 'RFC 9111 §5.2.2.7', 'private=set-cookie, max-age=3600', 'chosen'),
  not('private-open-quote', 'RFC 9111 §5.2.2.7', 'max-age=3600, private="set-cookie', 'chosen'),
  not('private-semicolon', 'RFC 9111 §5.2.2.7', 'max-age=3600; private', 'chosen'),
  {
    id: 'private-fields',
    section: 'RFC 9111 §5.2.2.7',
    kind: 'required',
    title: 'a response with private="x-user" is reused without that field',
    steps: [
      stored(['cache-control', 'private="x-user", max-age=3600'], ['x-user', 'one'], ['x-other', '1']),
      { expect: { from: 'cache', absent: ['x-user'], fields: [['x-other', '1']] } },
    ],
  },
  {
    id: 'no-cache-fields',
    section: 'RFC 9111 §5.2.2.4',
    kind: 'required',
    title: 'a response with no-cache="x-user" is served without that field unless it is validated',
    steps: [
      stored(['cache-control', 'no-cache="x-user", max-age=3600'], ['x-user', 'one']),
      { expect: { from: 'cache', absent: ['x-user'] } },
    ],
  },
  {
    id: 'connection-fields',
    section: 'RFC 9111 §3.1',
    kind: 'required',
    title: 'hop-by-hop fields are not stored',
    steps: [
      stored(HOUR, ['connection', 'x-hop'], ['x-hop', '1'], ['proxy-authenticate', 'Basic']),
      { expect: { from: 'cache', absent: ['x-hop', 'connection', 'proxy-authenticate'] } },
    ],
  },
  ...[200, 203, 204, 299, 301, 302, 307, 308, 400, 404, 410, 499, 500, 502, 503, 504, 599].map((status) =>
    byStatus(status, true),
  ),
  byStatus(206, false),
  byStatus(304, false),
  {
    id: 'must-understand',
    section: 'RFC 9111 §5.2.2.3',
    kind: 'optimal',
    title: 'must-understand wins over no-store if the cache knows the status',
    steps: [stored(['cache-control', 'max-age=3600, no-store, must-understand']), REUSED],
  },
  {
    id: 'must-understand-unknown',
    section: 'RFC 9111 §5.2.2.3',
    kind: 'required',
    title: 'a response with must-understand is not stored if the cache does not know the status',
    steps: [
      {
        origin: {
          status: 499,
          fields: [
            ['cache-control', 'max-age=3600, must-understand'],
            ['date', 0],
          ],
        },
      },
      FETCHED,
    ],
  },
  byAuthorization('max-age=3600', 'fetched'),
  {
    ...byAuthorization('max-age=3600', 'fetched'),
    id: 'authorization-despite-shared-credentials',
    title: 'a route that shares responses to API keys still needs permission for those to Authorization',
    policy: { shareWithCredentials: true },
  },
  byAuthorization('max-age=3600, public', 'reused'),
  // The RFC allows sharing this one, but applications send must-revalidate with personal responses too.
  { ...byAuthorization('max-age=3600, must-revalidate', 'fetched'), kind: 'chosen' },
  byAuthorization('s-maxage=3600', 'reused'),
  {
    id: 'authorization-after-anonymous',
    section: 'RFC 9111 §3.5',
    kind: 'chosen',
    title: 'a response to an anonymous client does not serve a client with credentials',
    steps: [stored(HOUR), withRequest(AUTH, FETCHED), REUSED],
  },
  {
    id: 'request-no-store',
    section: 'RFC 9111 §5.2.1.5',
    kind: 'required',
    title: 'the response to a request with no-store is not stored',
    steps: [withRequest([['cache-control', 'no-store']], stored(HOUR)), FETCHED],
  },
  {
    id: 'set-cookie-explicit',
    section: 'RFC 9111 §7.3',
    kind: 'chosen',
    title:
      'a public response that withholds its cookies is stored without them, and only the first client gets them',
    steps: [
      {
        ...stored(
          ['cache-control', 'public, max-age=3600, no-cache="Set-Cookie"'],
          ['set-cookie', 'a=1'],
          ['set-cookie', 'b=2'],
        ),
        expect: { fields: [['set-cookie', 'a=1 | b=2']] },
      },
      { expect: { ...REUSED.expect, absent: ['set-cookie'] } },
    ],
  },
  {
    id: 'set-cookie-page',
    section: 'RFC 9111 §7.3',
    kind: 'chosen',
    title: 'a page that sets a cookie is not stored, even if it is public',
    steps: [stored(['cache-control', 'public, max-age=3600'], ['set-cookie', 'a=1']), FETCHED],
  },
  {
    id: 'set-cookie-confirmed',
    section: 'RFC 9111 §7.3',
    kind: 'chosen',
    title: 'the cookies of a 304 go only to the client whose request caused the validation',
    steps: [
      {
        ...stored(['cache-control', 'max-age=60'], ['etag', '"a"'], ['set-cookie', 'AWSALB=1']),
        thenSeconds: 120,
      },
      {
        origin: {
          fields: [
            ['etag', '"a"'],
            ['set-cookie', 'AWSALB=2'],
            ['cache-control', 'max-age=60'],
          ],
        },
        expect: { from: 'validated', fields: [['set-cookie', 'AWSALB=2']] },
      },
      { expect: { ...REUSED.expect, absent: ['set-cookie'] } },
    ],
  },
  {
    id: 'set-cookie-validator-only',
    section: 'RFC 9111 §7.3',
    kind: 'chosen',
    title: 'a response with a cookie and without a lifetime is not reused',
    steps: [stored(['last-modified', -8_640_000], ['set-cookie', 'a=1']), FETCHED],
  },
  {
    id: 'post-not-stored',
    section: 'RFC 9111 §3',
    kind: 'required',
    title: 'the response to a POST does not serve a GET',
    steps: [{ method: 'POST', ...stored(HOUR) }, FETCHED],
  },
  {
    id: 'head-not-stored',
    section: 'RFC 9110 §9.3.2',
    kind: 'required',
    title: 'the response to a HEAD does not serve a GET',
    steps: [{ method: 'HEAD', ...stored(HOUR) }, FETCHED],
  },
  {
    id: 'head-from-get',
    section: 'RFC 9111 §4',
    kind: 'optimal',
    title: 'the stored response to a GET serves a HEAD, without its body',
    steps: [
      stored(HOUR, ['x-a', '1']),
      { method: 'HEAD', expect: { from: 'cache', status: 200, fields: [['x-a', '1']] } },
    ],
  },
  {
    id: 'heuristic',
    section: 'RFC 9111 §4.2.2',
    kind: 'optimal',
    title: 'a response with an old Last-Modified and no explicit lifetime is reused for a while',
    steps: [after(60, stored(['last-modified', -86_400 * 100])), REUSED],
  },
  {
    id: 'targeted',
    section: 'RFC 9213 §2.2',
    kind: 'optimal',
    title: 'CDN-Cache-Control wins over Cache-Control',
    steps: [after(60, stored(['cache-control', 'max-age=1'], ['cdn-cache-control', 'max-age=3600'])), REUSED],
  },
  {
    id: 'query-is-part-of-the-key',
    section: 'RFC 9111 §2',
    kind: 'required',
    title: 'URLs with different queries do not share a response',
    steps: [
      stored(HOUR),
      { ...FETCHED, url: 'http://origin.example/?a' },
      { ...FETCHED, url: 'http://origin.example/?' },
    ],
  },
  {
    id: 'host-is-part-of-the-key',
    section: 'RFC 9111 §2',
    kind: 'required',
    title:
      'URLs with different hosts, ports or schemes do not share a response, but different spellings of a host do',
    steps: [
      stored(HOUR),
      { ...FETCHED, url: 'http://other.example/' },
      { ...FETCHED, url: 'https://origin.example/' },
      { ...FETCHED, url: 'http://origin.example:1337/' },
      { ...REUSED, url: 'http://ORIGIN.example.:80/' },
    ],
  },
];

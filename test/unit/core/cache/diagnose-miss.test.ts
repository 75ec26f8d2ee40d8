// What is blamed for a miss.
import { expect, it } from 'vitest';
import { adviceFor, NOT_CACHED_REASONS } from '../../../../core/cache/not-cached-reasons.ts';
import { credentialsOf } from '../../../../core/cache/request-credentials.ts';
import {
  diagnoseRequestCookies,
  diagnoseSetCookie,
} from '../../../../core/cache/storing/diagnose-cookies.ts';
import { diagnoseMiss } from '../../../../core/cache/storing/diagnose-miss.ts';
import { decideStorable } from '../../../../core/cache/storing/storable.ts';
import { DEFAULT_CACHE_POLICY } from '../../../support/cache/default-cache-policy.ts';

function diagnose(keyedUrl: string, notStored: string | null = null) {
  const fields = [['cookie', 'theme=dark; sid=secret']] as const;
  const request = { fields, credentials: credentialsOf(fields), keyedUrl, keyParts: () => [] };
  return diagnoseMiss(
    { lookupReason: 'uri-miss', notStored, stored: null, request, response: { status: 200, fields: [] } },
    { ...DEFAULT_CACHE_POLICY, sessionCookies: ['sid'] },
    0,
  );
}

it('blames the parameters of campaigns', () => {
  const urls = ['/?utm_source=a', '/?a=1&gad_source=1', '/?mc_cid=1', '/?my_gclid=1'];
  expect(urls.map((url) => diagnose(url)?.reason)).toEqual(['campaign', 'campaign', 'campaign', undefined]);
});

it('names the session cookie without its value', () => {
  expect(diagnose('/', 'session')).toEqual({ reason: 'session', header: 'cookie: sid=…' });
});

it.each<[Record<string, string>, string, string[] | undefined]>([
  [{ 'cache-control': 'max-age=60' }, 'cookie', ['_chat', 'ab.1']],
  [{ 'cache-control': 'max-age=60', vary: 'Accept, Cookie' }, 'vary', ['_chat', '_ga', 'ab.1']],
  [{ 'cache-control': 'public, max-age=60', vary: 'Accept' }, 'vary', undefined],
  [{ etag: '"1"' }, 'cookie', undefined],
  [{}, 'cookie', undefined],
])('for a response with %j, has the reason %s and blames the cookies %j', (headers, reason, cookies) => {
  const fields = [
    ['cookie', '_chat=1; _chat=2; lang=de; PHPSESSID=1; _ga=1; a*b=1; secret; ab.1=2'],
  ] as const;
  const [keyParts, response] = [
    [['cookie:lang', 'de']] as const,
    { status: 200, fields: Object.entries(headers) },
  ];
  const request = {
    method: 'GET',
    fields,
    credentials: credentialsOf(fields),
    keyedUrl: '/',
    keyParts: () => keyParts,
  };
  const policy = { ...DEFAULT_CACHE_POLICY, sessionCookies: ['sid'] };
  const decision = decideStorable({ request, response, keyParts, requestedAt: 0, receivedAt: 0 }, policy);
  const [stored, notStored] =
    decision.type === 'storable' ? [decision.stored, null] : [null, decision.reason];
  const diagnosis = diagnoseMiss(
    { lookupReason: 'vary-miss', stored, notStored, request, response },
    policy,
    0,
  );
  expect([diagnosis?.reason, diagnosis?.cookies]).toEqual([reason, cookies]);
});

it.each<[string, string[], object]>([
  ['_ga=1; theme=secret; secret', [], { reason: 'cookie', header: 'cookie: theme=…; …', cookies: ['theme'] }],
  ['_ga=1,2=3', [], { reason: 'cookie', header: 'cookie: _ga=…' }],
  ['theme=1; csrftoken=secret', [], { reason: 'csrf-cookie', header: 'cookie: csrftoken=…' }],
  [
    '',
    ['AWSALB=1', 'SERVERID=a; Path=/'],
    { reason: 'set-cookie', header: 'set-cookie: SERVERID=…', cookies: ['SERVERID'] },
  ],
  [
    '',
    ['SERVERID=a', 'sessionid=1'],
    { reason: 'set-cookie', header: 'set-cookie: SERVERID=…; sessionid=…' },
  ],
  ['', ['csrftoken=1'], { reason: 'set-cookie', header: 'set-cookie: csrftoken=…' }],
  ['', ['member=1'], { reason: 'set-cookie', header: 'set-cookie: member=…' }],
  ['', ['secret; Path=/'], { reason: 'set-cookie', header: 'set-cookie: …' }],
])(
  'names the cookie that costs the hit for the cookies "%s", and a response that sets %j',
  (cookie, sets, expected) => {
    const fields = [['cookie', cookie]] as const;
    const request = {
      method: 'GET',
      fields,
      credentials: credentialsOf(fields),
      keyedUrl: '/',
      keyParts: () => [],
    };
    const response = {
      status: 200,
      fields: [
        ['cache-control', 'max-age=60'] as const,
        ...sets.map((line) => ['set-cookie', line] as const),
      ],
    };
    const policy = { ...DEFAULT_CACHE_POLICY, sessionCookies: ['@common', 'member'] };
    const decision = decideStorable(
      { request, response, keyParts: [], requestedAt: 0, receivedAt: 0 },
      policy,
    );
    const notStored = decision.type === 'storable' ? null : decision.reason;
    const seen = { lookupReason: 'uri-miss', stored: null, notStored, request, response };
    expect(diagnoseMiss(seen, policy, 0)).toEqual(expected);
  },
);

it('advises no list for a route that `setCookie` keeps from storing', () => {
  const advised = (setCookie: 'bypass' | undefined) =>
    diagnoseSetCookie([['set-cookie', 'SERVERID=a']], { ...DEFAULT_CACHE_POLICY, setCookie }).cookies;
  expect([advised(undefined), advised('bypass')]).toEqual([['SERVERID'], undefined]);
});

it('advises one setting for the cookies that are to blame, and never one that shares a page with its session', () => {
  const settingsFor = (reason: string, cookies?: string[]) =>
    adviceFor(reason, cookies).remedy.match(/(?:cache|request)\.\w*Cookies?\b/g) ?? [];
  expect(['cookie', 'set-cookie', 'vary'].map((reason) => settingsFor(reason, ['a']))).toEqual([
    ['cache.shareWithCookies'],
    ['cache.shareWithCookies'],
    ['request.removeCookies'],
  ]);
  expect(NOT_CACHED_REASONS.flatMap((reason) => settingsFor(reason))).not.toContain('cache.setCookie');
});

it.each([
  [true, 'cookie'],
  [false, 'csrf-cookie'],
])(
  'with a CSRF cookie and a stylesheet at the path of an asset (%s), has the reason %s',
  (hasAssetPath, reason) => {
    const fields = [['cookie', 'csrftoken=1']] as const;
    const request = {
      fields,
      credentials: credentialsOf(fields),
      keyedUrl: '/',
      hasAssetPath,
      keyParts: () => [],
    };
    const response = { status: 200, fields: [['content-type', 'text/css']] as const };
    const seen = { lookupReason: 'uri-miss', stored: null, notStored: 'cookie', request, response };
    expect(diagnoseMiss(seen, DEFAULT_CACHE_POLICY, 0)).toEqual({ reason, header: 'cookie: csrftoken=…' });
  },
);

it('shows a cookie in the key, or an ignored one, only if there is no other to blame', () => {
  const keyParts = [['cookie:lang', 'de']] as const;
  const headerFor = (cookie: string) =>
    diagnoseRequestCookies('cookie', { fields: [['cookie', cookie]], keyParts, isAsset: false }, {}).header;
  expect(['lang=de; chat=1', 'lang=de; _ga=1'].map(headerFor)).toEqual(['cookie: chat=…', 'cookie: lang=…']);
  expect(diagnoseSetCookie([['set-cookie', 'AWSALB=1']], DEFAULT_CACHE_POLICY)).toEqual({
    reason: 'set-cookie',
    header: 'set-cookie: AWSALB=…',
  });
});

it.each<[number, Record<string, string>, string | undefined]>([
  [200, {}, 'no-freshness'],
  [206, { 'content-range': 'bytes 0-1/9' }, 'no-freshness'],
  [302, {}, 'status'],
  [302, { 'cache-control': 'max-age=0' }, 'zero-ttl'],
  [200, { 'cache-control': 'stale-if-error=60' }, 'no-freshness'],
  [200, { 'cache-control': 'max-age=0, stale-if-error=60' }, 'zero-ttl'],
  [200, { 'cache-control': 'max-age=5', age: '9' }, 'stale-on-arrival'],
  [200, { 'cache-control': 'max-age=0, stale-while-revalidate=60' }, undefined],
])('for the status %i with %j, has the reason %s', (status, headers, reason) => {
  const fields = status === 206 ? ([['range', 'bytes=0-1']] as const) : [];
  const response = { status, fields: Object.entries(headers) };
  const exchange = {
    request: { method: 'GET', fields },
    response,
    keyParts: [],
    requestedAt: 0,
    receivedAt: 0,
  };
  const decision = decideStorable(exchange, DEFAULT_CACHE_POLICY);
  const seen = {
    lookupReason: 'uri-miss',
    notStored: decision.type === 'not-stored' ? decision.reason : null,
    stored: decision.type === 'storable' ? decision.stored : null,
    request: { fields, credentials: credentialsOf(fields), keyedUrl: '/', keyParts: () => [] },
    response,
  };
  expect(diagnoseMiss(seen, DEFAULT_CACHE_POLICY, 0)?.reason).toBe(reason);
});

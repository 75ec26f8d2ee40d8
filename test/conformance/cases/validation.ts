// Revalidation of stored responses with the origin, and responses to the client's conditional requests (RFC 9111 §4.3).
import { after, type ConformanceCase, FETCHED, type FieldSpec, stored, withRequest } from '../case.ts';

const MINUTE: FieldSpec = ['cache-control', 'max-age=60'];
const HOUR: FieldSpec = ['cache-control', 'max-age=3600'];
const TAG: FieldSpec = ['etag', '"abc"'];
const MODIFIED: FieldSpec = ['last-modified', 'Wed, 01 Jan 2020 00:00:00 GMT'];

const conditional = (
  id: string,
  section: string,
  kind: ConformanceCase['kind'],
  title: string,
  fields: readonly FieldSpec[],
  condition: readonly FieldSpec[],
  status: 200 | 304,
): ConformanceCase => ({
  id,
  section,
  kind,
  title,
  steps: [stored(HOUR, ...fields), withRequest(condition, { expect: { from: 'cache', status } })],
});

const INM = 'RFC 9110 §13.1.2';
const IMS = 'RFC 9110 §13.1.3';

/** A response is stored for a minute, validated two minutes later by a 304 with these fields, and requested once more. */
const updated = (
  id: string,
  title: string,
  before: readonly FieldSpec[],
  of304: readonly FieldSpec[],
  expect: NonNullable<ConformanceCase['steps'][number]['expect']>,
  kind: ConformanceCase['kind'] = 'required',
): ConformanceCase => ({
  id,
  section: 'RFC 9111 §3.2',
  kind,
  title,
  steps: [
    after(120, stored(MINUTE, TAG, ...before)),
    {
      origin: { fields: [TAG], fieldsOf304: [['date', 0], TAG, ...of304] },
      expect: { from: 'validated', ...expect },
    },
    { expect: { from: 'cache', bodyOfStep: 0, ...expect } },
  ],
});

export const VALIDATION: readonly ConformanceCase[] = [
  {
    id: 'validate-etag',
    section: 'RFC 9111 §4.3.1',
    kind: 'optimal',
    title: 'a stale response is validated with its tag',
    steps: [
      after(120, stored(MINUTE, TAG)),
      {
        ...stored(MINUTE, TAG),
        expect: { from: 'validated', status: 200, bodyOfStep: 0, sent: [['if-none-match', '"abc"']] },
      },
    ],
  },
  {
    id: 'validate-weak-etag',
    section: 'RFC 9111 §4.3.1',
    kind: 'optimal',
    title: 'a weak tag is sent to the origin unchanged',
    steps: [
      after(120, stored(MINUTE, ['etag', 'W/"abc"'])),
      {
        ...stored(MINUTE, ['etag', 'W/"abc"']),
        expect: { from: 'validated', sent: [['if-none-match', 'W/"abc"']] },
      },
    ],
  },
  {
    id: 'validate-last-modified',
    section: 'RFC 9111 §4.3.1',
    kind: 'optimal',
    title: 'a stale response is validated with its unchanged Last-Modified',
    steps: [
      after(120, stored(MINUTE, MODIFIED)),
      {
        ...stored(MINUTE, MODIFIED),
        expect: { from: 'validated', sent: [['if-modified-since', MODIFIED[1]]] },
      },
    ],
  },
  {
    id: 'validate-without-freshness',
    section: 'RFC 9111 §3',
    kind: 'chosen',
    title: 'a response with a validator and no lifetime is fetched each time',
    steps: [stored(TAG), FETCHED],
  },
  {
    id: 'validate-changed',
    section: 'RFC 9111 §4.3.3',
    kind: 'required',
    title: 'a full response to a validation replaces the stored one',
    steps: [
      after(120, stored(MINUTE, TAG)),
      { ...stored(MINUTE, ['etag', '"new"']), expect: { from: 'origin', bodyOfStep: 1 } },
      { expect: { from: 'cache', bodyOfStep: 1 } },
    ],
  },
  {
    id: 'validate-not-mixed',
    section: 'RFC 9111 §4.3.1',
    kind: 'required',
    title: "the client's own condition is not sent to the origin, but compared with the validated response",
    steps: [
      after(120, stored(MINUTE, TAG)),
      withRequest([['if-none-match', '"client"']], {
        ...stored(MINUTE, TAG),
        expect: { from: 'validated', status: 200, bodyOfStep: 0, sent: [['if-none-match', '"abc"']] },
      }),
      withRequest([['if-none-match', '"abc"']], { expect: { from: 'cache', status: 304 } }),
    ],
  },
  {
    id: 'validate-other-tag',
    section: 'RFC 9111 §4.3.4',
    kind: 'required',
    title:
      'a 304 with another strong tag revalidates nothing, and the request is repeated without conditions',
    steps: [
      after(120, stored(MINUTE, TAG)),
      {
        origin: {
          fields: [MINUTE, TAG],
          fieldsOf304: [
            ['etag', '"other"'],
            ['date', 0],
          ],
        },
        expect: { from: 'origin', status: 200, bodyOfStep: 1 },
      },
    ],
  },
  {
    id: 'validate-bare-304',
    section: 'RFC 9111 §4.3.4',
    kind: 'chosen',
    title: 'a 304 without a validator renews the response that was being validated',
    steps: [
      after(120, stored(MINUTE, TAG)),
      { origin: { fields: [TAG], fieldsOf304: [MINUTE, ['date', 0]] }, expect: { from: 'validated' } },
      { expect: { from: 'cache', bodyOfStep: 0 } },
    ],
  },
  {
    id: 'validate-foreign-304',
    section: 'RFC 9111 §4.3.4',
    kind: 'required',
    title: "a 304 to the client's own condition does not renew a stored response without a validator",
    steps: [
      after(120, stored(MINUTE)),
      withRequest([['if-none-match', '"client"']], {
        origin: { fields: [MINUTE, ['etag', '"client"']] },
        expect: { from: 'origin', status: 304 },
      }),
    ],
  },
  {
    id: 'validate-no-store',
    section: 'RFC 9111 §3.2',
    kind: 'required',
    title: 'a 304 with no-store lets the response be served once, and does not renew it',
    steps: [
      after(120, stored(MINUTE, TAG)),
      {
        origin: { fields: [TAG], fieldsOf304: [['cache-control', 'no-store'], TAG] },
        expect: { from: 'validated', bodyOfStep: 0 },
      },
      { ...stored(MINUTE, TAG), expect: { from: 'origin' } },
    ],
  },
  updated('update-cache-control', 'a 304 updates Cache-Control', [], [HOUR], { fields: [HOUR] }),
  updated('update-new-field', 'a 304 adds new fields to the stored response', [], [HOUR, ['x-new', '1']], {
    fields: [['x-new', '1']],
  }),
  updated(
    'update-replaces',
    'a 304 replaces all lines of a field',
    [
      ['x', '1'],
      ['x', '2'],
    ],
    [HOUR, ['x', '3']],
    { fields: [['x', '3']] },
  ),
  updated('update-keeps', 'a field that the 304 omits stays unchanged', [['x', '1']], [HOUR], {
    fields: [['x', '1']],
  }),
  updated(
    'update-not-length',
    'a 304 does not change Content-Length',
    [['content-length', '14']],
    [HOUR, ['content-length', '0']],
    { fields: [['content-length', '14']] },
  ),
  updated(
    'update-not-encoding',
    'a 304 does not change Content-Encoding',
    [['content-encoding', 'br']],
    [HOUR, ['content-encoding', 'gzip']],
    { fields: [['content-encoding', 'br']] },
    'chosen',
  ),
  updated(
    'update-connection',
    'hop-by-hop fields of a 304 are not stored',
    [],
    [HOUR, ['connection', 'x-hop'], ['x-hop', '1']],
    { absent: ['x-hop'] },
  ),
  updated('update-age', 'the age starts from zero after a 304', [['age', '10']], [HOUR], {
    fields: [['age', '0']],
  }),
  updated('update-own-age', 'the Age field of a 304 counts', [], [HOUR, ['age', '5']], {
    fields: [['age', '5']],
  }),
  {
    id: 'no-cache-with-validator',
    section: 'RFC 9111 §5.2.2.4',
    kind: 'required',
    title: 'a fresh no-cache response is fetched each time',
    steps: [stored(['cache-control', 'no-cache, max-age=3600'], TAG), FETCHED],
  },
  {
    id: 'no-cache-without-validator',
    section: 'RFC 9111 §5.2.2.4',
    kind: 'required',
    title: 'a no-cache response without a validator is fetched each time',
    steps: [stored(['cache-control', 'No-Cache, max-age=3600']), FETCHED],
  },
  conditional(
    'inm-match',
    INM,
    'optimal',
    'a client with a matching tag gets a 304',
    [TAG],
    [['if-none-match', '"abc"']],
    304,
  ),
  conditional(
    'inm-weak',
    INM,
    'optimal',
    'tags are compared weakly',
    [['etag', 'W/"abc"']],
    [['if-none-match', '"abc"']],
    304,
  ),
  conditional(
    'inm-list',
    INM,
    'optimal',
    'the matching tag may be anywhere in the list',
    [TAG],
    [['if-none-match', '"1", W/"2" , "abc"']],
    304,
  ),
  conditional(
    'inm-lines',
    INM,
    'optimal',
    'the matching tag may be on any line',
    [TAG],
    [
      ['if-none-match', '"1"'],
      ['if-none-match', '"abc"'],
    ],
    304,
  ),
  conditional(
    'inm-star',
    INM,
    'optimal',
    '"*" matches any stored response',
    [TAG],
    [['if-none-match', '*']],
    304,
  ),
  conditional(
    'inm-other',
    INM,
    'required',
    'a client with another tag gets the full response',
    [TAG],
    [['if-none-match', '"xyz"']],
    200,
  ),
  conditional(
    'inm-malformed',
    INM,
    'chosen',
    'a client with a malformed list of tags gets the full response',
    [TAG],
    [['if-none-match', 'abc']],
    200,
  ),
  ...(
    [
      ['0x8D', 304],
      ['0x7C, 0x8D', 304],
      ['0x8', 200],
      ['"0x8D"', 200],
    ] as const
  ).map(([tags, status], i) =>
    conditional(
      `inm-unquoted-etag-${i}`,
      INM,
      'chosen',
      `${tags} gets ${status} for the unquoted ETag 0x8D`,
      [['etag', '0x8D'], MODIFIED],
      [['if-none-match', tags]],
      status,
    ),
  ),
  conditional(
    'inm-over-ims',
    INM,
    'required',
    'If-None-Match wins over If-Modified-Since if its tag matches',
    [TAG, MODIFIED],
    [
      ['if-none-match', '"abc"'],
      ['if-modified-since', 'Tue, 01 Jan 2019 00:00:00 GMT'],
    ],
    304,
  ),
  conditional(
    'inm-over-ims-other',
    INM,
    'required',
    'If-None-Match wins over If-Modified-Since if its tag does not match',
    [TAG, MODIFIED],
    [
      ['if-none-match', '"x"'],
      ['if-modified-since', MODIFIED[1]],
    ],
    200,
  ),
  conditional(
    'ims-equal',
    IMS,
    'optimal',
    'a client with the same date gets a 304',
    [MODIFIED],
    [['if-modified-since', MODIFIED[1]]],
    304,
  ),
  conditional(
    'ims-later',
    IMS,
    'optimal',
    'a client with a later date gets a 304',
    [MODIFIED],
    [['if-modified-since', -60]],
    304,
  ),
  conditional(
    'ims-earlier',
    IMS,
    'required',
    'a client with an earlier date gets the full response',
    [MODIFIED],
    [['if-modified-since', 'Tue, 31 Dec 2019 23:59:59 GMT']],
    200,
  ),
  conditional(
    'ims-invalid',
    IMS,
    'required',
    'an invalid date is ignored',
    [MODIFIED],
    [['if-modified-since', 'Wed, 01 Jan 2020 00:00:00 UTC']],
    200,
  ),
  conditional(
    'ims-by-date',
    'RFC 9111 §4.3.2',
    'optimal',
    'If-Modified-Since is compared with Date if Last-Modified is missing',
    [],
    [['if-modified-since', 0]],
    304,
  ),
  {
    id: 'not-modified-fields',
    section: 'RFC 9110 §15.4.5',
    kind: 'required',
    title: 'a 304 has all fields but those that describe the body',
    steps: [
      withRequest(
        [['foo', '1']],
        stored(
          HOUR,
          TAG,
          MODIFIED,
          ['expires', 60],
          ['vary', 'foo'],
          ['content-location', '/x'],
          ['content-type', 'text/plain'],
          ['content-language', 'en'],
          ['content-digest', 'sha-256=:YQ==:'],
          ['access-control-allow-origin', '*'],
          ['x-own', '1'],
        ),
      ),
      withRequest(
        [
          ['foo', '1'],
          ['if-none-match', '"abc"'],
        ],
        {
          expect: {
            from: 'cache',
            status: 304,
            fields: [
              HOUR,
              TAG,
              ['date', 0],
              ['expires', 60],
              ['vary', 'foo'],
              ['content-location', '/x'],
              ['age', '0'],
              MODIFIED,
              ['access-control-allow-origin', '*'],
              ['x-own', '1'],
            ],
            absent: ['content-type', 'content-language', 'content-digest'],
          },
        },
      ),
    ],
  },
  {
    id: 'not-modified-after-validation',
    section: 'RFC 9110 §15.4.5',
    kind: 'chosen',
    title: "the client's 304 has the changed fields and the cookie of the origin's 304",
    steps: [
      { ...stored(HOUR, TAG, ['content-security-policy', 'old'], ['x-own', '1']), thenSeconds: 7_200 },
      withRequest([['if-none-match', '"abc"']], {
        origin: { fields: [HOUR, TAG, ['content-security-policy', 'new'], ['set-cookie', 'AWSALB=2']] },
        expect: {
          status: 304,
          fields: [
            ['content-security-policy', 'new'],
            ['x-own', '1'],
            ['set-cookie', 'AWSALB=2'],
          ],
        },
      }),
      withRequest([['if-none-match', '"abc"']], {
        expect: {
          from: 'cache',
          status: 304,
          fields: [['content-security-policy', 'new']],
          absent: ['set-cookie'],
        },
      }),
    ],
  },
  {
    id: 'condition-not-on-error',
    section: 'RFC 9110 §13.2.1',
    kind: 'required',
    title: 'a condition does not turn a stored 404 into a 304',
    steps: [
      { origin: { status: 404, fields: [HOUR, TAG, ['date', 0]] } },
      withRequest([['if-none-match', '"abc"']], { expect: { from: 'cache', status: 404 } }),
    ],
  },
  {
    id: 'precondition-forwarded',
    section: 'RFC 9111 §4.3.2',
    kind: 'required',
    title: 'requests with If-Match or If-Unmodified-Since go to the origin, and the response is not stored',
    steps: [
      stored(HOUR, TAG),
      withRequest([['if-match', '"x"']], {
        origin: { status: 412, fields: [HOUR] },
        expect: { from: 'origin', status: 412 },
      }),
      withRequest([['if-unmodified-since', -60]], {
        origin: { status: 412, fields: [HOUR] },
        expect: { from: 'origin', status: 412 },
      }),
      { expect: { from: 'cache', status: 200, bodyOfStep: 0 } },
    ],
  },
];

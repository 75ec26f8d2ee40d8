// What the API client sends, and how it reports failures. Its calls against the product: test/e2e.
import { expect, it } from 'vitest';
import { ApiClient, ApiError, type FetchInit, kvPath } from '../../../worker/api/client.ts';

function clientWith(respond: () => Response | Promise<Response> = () => Response.json({})) {
  const sent: ({ url: string } & FetchInit)[] = [];
  const fetch = async (url: string, init: FetchInit) => {
    sent.push({ url, ...init });
    return respond();
  };
  return { sent, api: new ApiClient({ baseUrl: 'http://edge.test/_roundel', token: 'secret', fetch }) };
}

it('encodes names and queries, and leaves out what is not given', async () => {
  const { api, sent } = clientWith();
  await api.setBackend('a/b', 'c?d', 'drain', { dryRun: true });
  await api.keys('shop', { prefix: 'a+b &c', cursor: null });
  await api.stats();
  expect(sent.map(({ method, url }) => `${method} ${url.replace('http://edge.test/_roundel', '')}`)).toEqual([
    'POST /v1/pools/a%2Fb/backends/c%3Fd/drain?dryRun=1',
    'GET /v1/kv/shop?prefix=a%2Bb%20%26c',
    'GET /v1/stats',
  ]);
});

it('makes one path segment of a key', () => {
  expect(kvPath('shop', 'jobs/7?a#b%')).toBe('/v1/kv/shop/jobs%2F7%3Fa%23b%25');
});

it('sends a document as JSON, and text as it is', async () => {
  const { api, sent } = clientWith();
  await api.putConfig({ routes: [] });
  await api.putConfig('{} // comment', { headers: { Authorization: 'Bearer other' } });
  expect(sent.map(({ headers, body }) => [headers, body])).toEqual([
    [{ authorization: 'Bearer secret', 'content-type': 'application/json' }, '{"routes":[]}'],
    [{ authorization: 'Bearer other' }, '{} // comment'],
  ]);
});

const problem = { type: 'urn:roundel:problem:forbidden', detail: 'Not with this token' };
const brokenBody = () => new ReadableStream({ pull: (stream) => stream.error(new Error('reset')) });

it.each([
  ['a problem document', () => Response.json(problem, { status: 403 }), [403, 'forbidden', problem.detail]],
  [
    'an error page of a proxy',
    () => new Response('<h1>', { status: 502 }),
    [502, '', 'Status 502, not from'],
  ],
  ['JSON of another service', () => Response.json(null, { status: 404 }), [404, '', 'Status 404, not from']],
  ['a page of a site', () => new Response('<h1>'), [200, '', 'no JSON']],
  ['no connection', () => Promise.reject(new Error('refused')), [0, '', 'No response: refused']],
  ['a body that breaks off', () => new Response(brokenBody()), [0, '', 'No response: reset']],
] as const)('rejects with an ApiError on %s', async (_, respond, [status, code, message]) => {
  const error = await clientWith(respond)
    .api.status()
    .catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(ApiError);
  expect(error).toMatchObject({ status, code, message: expect.stringContaining(message) });
});

// Which response headers repeat a value that was sent for one request only.
import { expect, it } from 'vitest';
import { routeSchema } from '../../../../core/config/schema/route-schema.ts';
import { echoesIn } from '../../../../core/site-rules/echoes.ts';

function fate(
  name: string,
  value: string,
  { template = 'ip={client-ip};id={id}', ip = '10.0.0.1', cache = {} } = {},
) {
  const route = routeSchema.parse({
    id: 'r',
    pool: 'p',
    cache,
    request: { setHeaders: { 'X-Sent': { template } } },
  });
  const values = {
    target: { scheme: 'http', host: '10.0.0.1:8787' },
    requestId: 'abc123',
    clientIp: ip,
  } as const;
  const found = echoesIn([[name, value]], route, values);
  return found === null ? 'shared' : found.isPrivate ? 'private' : found.aside.join();
}

it.each([
  '10.0.0.1',
  'node=1; client=10.0.0.1',
  '::ffff:10.0.0.1',
  '10.0.0.1:4711',
  'from%2010.0.0.1',
  'trace-ABC123',
])('sets %s aside', (value) => expect(fate('x-debug', value)).toBe(`x-debug,${value}`));

it('finds an encoded IPv6 address, but not a longer one', () => {
  expect(fate('x-debug', '2001%3ADB8%3A%3A1', { ip: '2001:db8::1' })).toContain('x-debug');
  expect(fate('x-debug', '2001:db8::1f', { ip: '2001:db8::1' })).toBe('shared');
});

it.each(['10.0.0.15', '110.0.0.1', 'http://10.0.0.1:8787/', 'ip='])('shares %s', (value) => {
  expect(fate('x-debug', value)).toBe('shared');
});

it('searches only for the values that were sent', () => {
  expect(fate('x-debug', '10.0.0.1', { template: '{id}' })).toBe('shared');
  expect(fate('x-debug', 'abc123', { template: '{client-ip}', ip: '' })).toBe('shared');
});

it.each(['location', 'content-security-policy', 'cache-control', 'surrogate-key'])(
  'makes the response private rather than storing it without %s',
  (name) => expect(fate(name, 'a abc123')).toBe('private'),
);

it('leaves a cookie to the cache, unless that would store it', () => {
  expect(fate('set-cookie', 'ip=10.0.0.1')).toBe('shared');
  expect(fate('set-cookie', 'ip=10.0.0.1', { cache: { setCookie: 'keep' } })).toBe('private');
});

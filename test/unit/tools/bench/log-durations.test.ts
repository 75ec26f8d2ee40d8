// The time that a backend took, in each format of access log. The lines of nginx 1.22, HAProxy 2.6 and Caddy 2.6 are
// as those programs wrote them; the others follow their manuals.
import { expect, it } from 'vitest';
import { readLog } from '../../../../tools/bench/replay/access-log.ts';

const combined = (rest: string, bytes = 12) =>
  `192.0.2.1 - - [29/Dec/2026:10:53:15 +0000] "GET /a HTTP/1.1" 200 ${bytes} "-" "curl/7.88.1 rt=9.000" ${rest}`;
const json = (values: object) => JSON.stringify({ url: '/a', status: 200, ...values });
const caddy = (type: string) =>
  JSON.stringify({
    request: { uri: '/a' },
    duration: 0.15,
    status: 200,
    resp_headers: { 'Content-Type': [type] },
  });
const haproxy = (timers: string) =>
  `192.0.2.1:42012 [29/Dec/2026:10:53:15.398] a a/s ${timers} 200 9000000 - - ---- 1/1/0/0/0 0/0 "GET /a HTTP/1.1"`;
const w3c = (columns: string, values: string) => `#Fields: cs-uri-stem ${columns}\n/a ${values}`;
const CLOUDFRONT = 'x-edge-result-type time-taken time-to-first-byte';

function durationOf(text: string) {
  const [entry] = readLog(text, 'my.log', 'default.example');
  if (!entry || !('target' in entry)) throw new Error(`Cannot read ${text}`);
  return entry.duration;
}

it.each([
  ['durationMs', json({ durationMs: 150, attempts: 1, bytes: 9e6 })],
  ['duration', caddy('text/html')],
  ['uht', combined('rt=8.158 uct="0.000" uht="0.150" urt="0.157"', 9e6)],
  ['urt', combined('"-" rt=0.158 urt=0.150')],
  ['request_time', combined('0.150 0.149 .')],
  ['request_time', combined('1798541595.827 "0.150"')],
  ['request_time', combined('78 0.150 [default-app-80] [] 10.0.0.1:80 12 0.149 200 5f0c')],
  ['upstream_response_time', json({ request_time: '0.158', upstream_response_time: '0.150' })],
  ['Tr', haproxy('1/2/3/150/8000')],
  ['Tr', combined('42170 542 "b" "b" "s" 1 2 3 150 8000 ---- 1 1 0 0 0 0 0 "" ""')],
  ['OriginDuration', json({ Duration: 16e7, OriginDuration: 15e7 })],
  ['request_duration_in_ms', combined('7 "web@docker" "http://10.0.0.1:80" 150ms')],
  ['OriginResponseDurationMs', json({ OriginResponseDurationMs: 150 })],
  ['time-to-first-byte', w3c(CLOUDFRONT, 'Miss 8.000 0.150')],
  ['time-taken', w3c('time-taken', '150')],
  ['time-taken', w3c('time-taken', '0.150')],
])('reads 150 ms from %s in %s', (field, text) => {
  expect(durationOf(text)).toEqual({ field, ms: expect.closeTo(150, 6) });
});

it('reads a response that took less than a millisecond', () => {
  expect(durationOf(combined('urt="0.000"'))).toEqual({ field: 'urt', ms: 0 });
});

it.each([
  ['a line without one', combined('')],
  ['a number of unknown unit', combined('150000')],
  ['a `duration` of unknown unit', json({ duration: 150 })],
  ['a collapsed request', json({ durationMs: 150, attempts: 0 })],
  ["Roundel's retry", json({ durationMs: 150, attempts: 2 })],
  ["nginx's retry", combined('rt=0.158 uht="0.001, 0.150"')],
  ["Traefik's own response", combined('7 "web@docker" "-" 0ms')],
  ['a download', combined('rt=8.158 urt="8.157"', 9e6)],
  ['an event stream', caddy('text/event-stream')],
])('reads none from %s', (_, text) => {
  expect(durationOf(text)).toBeNull();
});

it.each([
  ["nginx's hit", combined('rt=0.000 uct="-" uht="-" urt="-"')],
  ['the same without names', combined('0.000 - .')],
  ['the same in JSON', json({ request_time: '0.000', upstream_response_time: '' })],
  ['the same by its cache status', json({ request_time: '0.001', upstream_cache_status: 'HIT' })],
  ["CloudFront's hit", w3c(CLOUDFRONT, 'Hit 0.002 0.002')],
  ["Cloudflare's hit", json({ OriginResponseDurationMs: 0 })],
  ["HAProxy's own response", haproxy('0/-1/-1/-1/0')],
  ["ingress-nginx's own response", combined('182 0.000 [default-web-80] [] - - - - 2479')],
])('sees that no backend served %s', (_, text) => {
  expect(durationOf(text)).toBe('no-backend');
});

// Scenarios for the rows about where a request goes, and what is changed in it and in its response.
import { expect } from 'vitest';
import { waitUntil } from '../../support/wait-until.ts';
import type { Scenario } from '../scenario.ts';
import type { SiteRequest } from '../site.ts';

const toOther = (rows: readonly string[], matching: SiteRequest, other: SiteRequest): Scenario => ({
  rows,
  async run(site) {
    expect(await site.served(2, matching)).toBe('cc');
    expect(await site.served(2, other)).toMatch(/^[ab]{2}$/);
  },
});

const cookies = (rows: readonly string[], kept: string | undefined): Scenario => ({
  rows,
  async run(site) {
    const { headers } = await site.forwarded({
      headers: { cookie: '_ga=1; session=2; _gat=3; theme=4', 'x-other': '1' },
    });
    expect([headers.cookie, headers['x-other']]).toEqual([kept, '1']);
  },
});

export const FORWARDING: readonly Scenario[] = [
  toOther(['location /static/'], { path: '/static/a/b.css' }, { path: '/statics' }),
  toOther(['other if { src'], { from: '10.1.2.3' }, { from: '192.0.2.1' }),
  toOther(['req.cook(beta)'], { headers: { cookie: 'a=1; beta=1' } }, { headers: { cookie: 'beta=0' } }),
  toOther(['@beta header'], { headers: { 'x-beta': '1' } }, {}),
  {
    rows: ['proxy_pass http://app/;', 'handle_path'],
    async run(site) {
      const targetOf = async (path: string) => (await site.forwarded({ path })).target;
      expect(await targetOf('/api/users?a=1')).toBe('/users?a=1');
      expect(await targetOf('/apis')).toBe('/apis');
      if (site.row.product === 'nginx')
        expect(await targetOf('/api/a%2Fb')).toBe(site.edge ? '/a%2Fb' : '/a/b');
    },
  },
  {
    rows: ['mirror /copy'],
    async run(site) {
      const copies = () => site.origins.c.ledger.entries().filter(({ outcome }) => outcome === 'answered');
      site.origins.c.script({ answer: '500' });
      expect(await site.served(1, { method: 'POST', path: '/page?a=1', body: 'text' })).toMatch(/^[ab]$/);
      expect(await waitUntil(() => copies()[0])).toMatchObject({
        method: 'POST',
        target: '/page?a=1',
        body: 'text',
      });
    },
  },
  {
    rows: ['client_max_body_size', 'max_size 1MiB'],
    plainOnly: 'the network emulation needs the whole request body',
    async run(site) {
      const whole = await site.forwarded({ method: 'POST', body: 'x'.repeat(1_048_576) });
      expect([whole.status, whole.bodyBytes]).toEqual([200, 1_048_576]);
      // The length alone is refused. A client that went on sending might lose the response to a reset.
      expect(await site.statuses({ method: 'POST', headers: { 'content-length': '1048577' } })).toEqual([
        413,
      ]);
    },
  },
  {
    rows: ['Host $host'],
    async run(site) {
      expect((await site.forwarded()).headers.host).toBe(site.host);
      const host = `${site.host}:8080`;
      expect((await site.forwarded({ headers: { host } })).headers.host).toBe(site.edge ? host : site.host);
    },
  },
  {
    rows: ['proxy_set_header X-Site', 'header_up X-Site'],
    run: async (site) =>
      expect((await site.forwarded({ headers: { 'x-site': 'mine' } })).headers['x-site']).toBe('shop'),
  },
  {
    rows: ['$request_id'],
    async run(site) {
      const id = async () =>
        (await site.forwarded({ headers: { 'x-request-id': '?' } })).headers['x-request-id'];
      const first = await id();
      expect(first).toMatch(/^[\w-]{8,}$/);
      expect(await id()).not.toBe(first);
    },
  },
  {
    rows: ['$proxy_add_x_forwarded_for'],
    async run(site) {
      const { headers } = await site.forwarded({
        from: '192.0.2.1',
        headers: { 'x-forwarded-for': '10.0.0.1' },
      });
      expect(headers['x-forwarded-for']).toBe(site.edge ? '192.0.2.1' : '10.0.0.1, 192.0.2.1');
    },
  },
  cookies(['unset req.http.Cookie'], undefined),
  cookies(['cookie.filter_re'], 'session=2; theme=4'),
  cookies(['cookie.keep'], 'session=2'),
  {
    rows: ['regsuball'],
    run: async (site) =>
      expect((await site.forwarded({ path: '/page?a=1&utm_source=x&b=2&utm_id=y' })).target).toBe(
        '/page?a=1&b=2',
      ),
  },
  {
    rows: ['X-Frame-Options'],
    async run(site) {
      const sent = async () => {
        const { status, headers } = await site.send();
        return `${status} ${headers['x-frame-options']}`;
      };
      expect(await sent()).toBe('200 DENY');
      site.script('/page', '404\nX-Frame-Options: SAMEORIGIN');
      expect(await sent()).toBe(site.edge ? '404 DENY' : '404 SAMEORIGIN, DENY');
      site.fail();
      expect(await sent()).toBe('502 DENY');
    },
  },
  {
    rows: ['expires 1y'],
    async run(site) {
      site.script('/page', '200\nCache-Control: max-age=1');
      const { headers } = await site.send();
      expect([headers['cache-control'], 'expires' in headers]).toEqual(['max-age=31536000', !site.edge]);
      site.script('/page', '404\nCache-Control: no-cache');
      expect((await site.send()).headers['cache-control']).toBe('no-cache');
    },
  },
  {
    rows: ['proxy_hide_header'],
    async run(site) {
      site.script('/page', '200\nX-Powered-By: PHP\nX-Other: 1');
      const { headers } = await site.send();
      expect([headers['x-powered-by'], headers['x-other']]).toEqual([undefined, '1']);
    },
  },
];

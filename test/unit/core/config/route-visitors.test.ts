// Routes that go by the client's scheme and address, and redirects that are skipped because they would loop.
import { describe, expect, it } from 'vitest';
import { compileRoutes } from '../../../../core/config/routing/route-table.ts';
import { inRuleOrder } from '../../../../core/config/routing/rule-order.ts';
import { routeSchema } from '../../../../core/config/schema/route-schema.ts';
import { warnAboutRouteOrder } from '../../../../core/config/warnings/route-order-warnings.ts';
import { warnAboutVisitors } from '../../../../core/config/warnings/visitor-warnings.ts';
import { parseTarget, type Target } from '../../../../core/http/url/target.ts';

const parsed = (routes: object[]) =>
  routes.map((route, i) =>
    routeSchema.parse({ id: `r${i}`, ...('respond' in route ? {} : { pool: 'web' }), ...route }),
  );
const targetOf = (url: string) =>
  parseTarget(url.startsWith('/') ? `https://site.test${url}` : url) as Target;
const requesterOf = (clientIp: string, headers = {}) => ({
  received: Object.entries<string>(headers),
  peer: { clientIp },
});

/** The route that is taken, among its guards in brackets, in the order of their rules. */
function routed(
  routes: object[],
  url: string,
  { ip = '192.0.2.1', headers = {}, method = 'GET' } = {},
): string {
  const found = compileRoutes(parsed(routes)).route(targetOf(url), method, requesterOf(ip, headers));
  if (!found?.guards) return 'none';
  return inRuleOrder(found.route, found.guards)
    .map((one) => (one === found.route ? one.id : `(${one.id}${one.respond ? ' responds' : ''})`))
    .join(' ');
}

function warningsOf(...routes: object[]): string[] {
  const warnings: string[] = [];
  for (const check of [warnAboutRouteOrder, warnAboutVisitors])
    check(parsed(routes), ([, index], message) => warnings.push(`r${String(index)} ${message}`));
  return warnings;
}

const request = { trustedProxies: ['127.0.0.1'] };
const office = ['10.0.0.0/8', '2001:db8::/32'];
const redirect = (Location: string, more = {}) => ({ respond: { headers: { Location, ...more } } });
const toHttps = redirect('https://{host}{path}{query}');

describe('match.clients and match.schemes', () => {
  it.each([
    ['10.1.2.3', 'r0'],
    ['::ffff:10.1.2.3', 'r0'],
    ['2001:DB8:0::1', 'r0'],
    ['11.0.0.0', 'r1'],
    ['2001:db9::', 'r1'],
  ])('sends %s to %s', (ip, expected) => {
    expect(routed([{ match: { clients: office } }, {}], '/', { ip })).toBe(expected);
  });

  it('finds an unknown address in no list', () => {
    expect(routed([{ match: { clients: ['::/0', '0.0.0.0/0'] } }, {}], '/', { ip: '' })).toBe('r1');
  });

  it.each([{ clients: office }, { schemes: ['https'] }])(
    "believes only the route's own proxies: %j",
    (match) => {
      const headers = { 'x-forwarded-for': '10.0.0.1', 'x-forwarded-proto': 'https' };
      const routes = [{ match }, { match, request }, {}];
      const from = (ip: string) => routed(routes, 'http://site.test/', { ip, headers });
      expect([from('127.0.0.1'), from('192.0.2.1')]).toEqual(['r1', 'r2']);
    },
  );

  it('refuses an empty list, which could mean everybody or nobody', () => {
    const isValid = (match: object) => routeSchema.safeParse({ id: 'a', match }).success;
    expect([{ clients: [] }, { schemes: [] }, { clients: office }].map(isValid)).toEqual([
      false,
      false,
      true,
    ]);
  });

  it('guards other spellings for the clients and schemes that would take the route', () => {
    const paths = ['/admin/*'];
    const routes = [
      { match: { paths, clients: office } },
      { match: { paths, schemes: ['https'] }, allow: [] },
      {},
    ];
    expect(routed(routes, '//admin/x')).toBe('r2 (r1)');
    expect(routed(routes, '//admin/x', { ip: '10.0.0.1' })).toBe('r2');
    expect(routed(routes, 'http://site.test//admin/x')).toBe('r2');
  });

  it('reports why routes are skipped, and finds all that may get a URL', () => {
    const table = compileRoutes(
      parsed([{ match: { schemes: ['http'] } }, { match: { clients: office } }, toHttps, {}, {}]),
    );
    const reasons = table.passedOver(targetOf('/'), 'GET', requesterOf('192.0.2.1'));
    expect(reasons.map(({ because }) => because)).toEqual(['scheme', 'client', 'redirect to itself']);
    expect(table.candidates(targetOf('/'), 'GET').map(({ id }) => id)).toEqual(['r1', 'r2', 'r3']);
  });
});

describe('a redirect to the same URL', () => {
  it.each([
    ['https://{host}{path}{query}', '/a?b=%20&c', 'http://site.test/a'],
    ['https://SITE.test:443{path}?{query}', '/a?b', 'https://www.site.test/a?b'],
    ['https://{host}{path}', '/a', '/a?b'],
    ['/sorry#top', '/sorry', '/sorry/'],
    ['/a', '/a', '/%61'],
    ['/docs/{path.1}', '/docs/a', '/manual/a'],
  ])('%s is skipped for %s, but not for %s', (location, own, other) => {
    const routes = [{ match: { paths: ['/docs/*', '/manual/*', '*'] }, ...redirect(location) }, {}];
    expect([routed(routes, own), routed(routes, own, { method: 'HEAD' })]).toEqual(['r1', 'r1']);
    expect([routed(routes, other), routed(routes, own, { method: 'POST' })]).toEqual(['r0', 'r0']);
  });

  it('goes by what a trusted proxy reports', () => {
    const by = (proto: string, url: string) =>
      routed([{ ...toHttps, request }, {}], url, {
        ip: '127.0.0.1',
        headers: { 'x-forwarded-proto': proto },
      });
    expect([by('https', 'http://site.test/'), by('http', 'https://site.test/')]).toEqual(['r1', 'r0']);
  });

  it.each([
    redirect('{url}', { 'set-cookie': 'seen=1' }),
    redirect('{url}', { 'Clear-Site-Data': '"cookies"' }),
    { ...redirect('{url}'), response: { setHeaders: { 'Set-Cookie': 'seen=1' } } },
    { respond: { status: 201, headers: { Location: '{url}' } } },
    { ...redirect('{url}'), response: { setHeaders: { Location: '/b' } } },
    redirect('/a{id}'),
  ])('is sent if it does more: %j', (route) => {
    expect(routed([route, {}], '/a')).toBe('r0');
  });

  it('leaves its access rules in force, before a fixed response and for other spellings too', () => {
    const closed = { match: { paths: ['/staff/*'] }, ...toHttps, allow: office };
    expect(routed([closed, {}], '/staff/x')).toBe('(r0) r1');
    expect(routed([closed, { respond: { body: 'secret' } }], '/staff/x')).toBe('(r0) r1');
    expect(routed([closed, {}], '//Staff/x')).toBe('(r0) r1');
    expect(routed([closed, {}], '/public')).toBe('r1');
    const isPastCache = (url: string) =>
      compileRoutes(parsed([closed, {}])).route(targetOf(url), 'GET', requesterOf(''))?.target.mayBeMisread;
    expect([isPastCache('/staff/x'), isPastCache('//Staff/x')]).toEqual([false, true]);
  });

  it('does not come back as a guard, nor hide later guards', () => {
    const login = { match: { paths: ['/app/*'] }, ...redirect('/app/login') };
    expect([routed([login, {}], '/app/login'), routed([login, {}], '/App/x')]).toEqual([
      'r1',
      'r1 (r0 responds)',
    ]);
    expect(routed([login, { match: { paths: ['/app/LOGIN'] }, allow: [] }, {}], '/app/login')).toBe(
      'r2 (r1)',
    );
  });
});

describe('warnings', () => {
  it.each([
    [{ paths: ['/a'] }, { paths: ['/a'], schemes: ['http'] }],
    [{ schemes: ['http'] }, { schemes: ['http'], clients: office }],
    [{ clients: office }, { clients: ['10.1.0.0/16', '2001:db8::1'] }],
    [{ clients: ['10.0.0.0/8'] }, { clients: ['10.0.0.0/9'] }],
  ])('%j shadows %j, but not the reverse', (general, specific) => {
    expect(warningsOf({ match: general }, { match: specific })).toEqual([
      'r1 gets no requests: they match "r0" first',
    ]);
    expect(warningsOf({ match: specific }, { match: general })).toEqual([]);
  });

  it('knows which routes a skipped redirect leaves reachable', () => {
    const page = (path: string) => ({ match: { paths: [path] } });
    expect(warningsOf(redirect('/sorry'), page('/sorry'), page('/other'))).toEqual([
      'r2 gets no requests: they match "r0" first',
    ]);
    expect(warningsOf(redirect('/new{path}'), {})).toEqual([
      expect.stringContaining('r0 matches every request'),
    ]);
  });

  it('accepts the usual sites', () => {
    const admin = { paths: ['/admin/*'] };
    const password = { match: { ...admin, schemes: ['https'] }, basicAuth: { users: {} } };
    expect(warningsOf({ match: { schemes: ['http'] }, ...toHttps }, password, {})).toEqual([]);
    expect(warningsOf({ match: { clients: office } }, { match: admin, allow: [] }, {})).toEqual([]);
    expect(warningsOf(password, {})).toEqual([
      'r0 protects only https: over http, "r1" serves the same URLs',
    ]);
  });

  it('names a redirect to https that ignores the scheme, or the proxy', () => {
    expect(warningsOf(toHttps, {})).toEqual([expect.stringContaining('r0 also redirects a POST')]);
    expect(warningsOf({ match: { schemes: ['http'] }, ...toHttps }, { request })).toEqual([
      expect.stringMatching(/r0 is empty, unlike that of "r1".*scheme/),
    ]);
  });
});

// When the host that a trusted proxy reports replaces Host.
import { describe, expect, it } from 'vitest';
import { compileRoutes } from '../../../../core/config/routing/route-table.ts';
import { routeSchema } from '../../../../core/config/schema/route-schema.ts';
import { parseTarget, type Target } from '../../../../core/http/url/target.ts';

const PROXY = '10.0.0.1';

function route(
  id: string,
  hosts: string[],
  { match = {}, request = {}, ...more }: Record<string, object> = {},
) {
  return routeSchema.parse({
    id,
    match: { hosts, ...match },
    ...('respond' in more ? {} : { pool: id }),
    request: { trustedProxies: [PROXY], ...request },
    ...more,
  });
}

type Routes = ReturnType<typeof route>[];

const [BLOG, SHOP, CATCH_ALL] = [
  route('blog', ['blog.test']),
  route('shop', ['shop.test']),
  route('rest', []),
];
const targetOf = (host: string) => parseTarget(`http://${host}/x`) as Target;
const requesterOf = (headers: Record<string, string>) => ({
  received: Object.entries(headers),
  peer: { clientIp: PROXY },
});

describe.each([
  ['X-Forwarded-Host', (host: string) => ({ 'x-forwarded-host': host, 'x-forwarded-proto': 'https' })],
  ['Forwarded', (host: string) => ({ forwarded: `for=192.0.2.1;host="${host}";proto=https` })],
])('%s', (_name, naming) => {
  /** The route, its guards and the host. */
  function routed(routes: Routes, host: string, reported: string): string {
    const found = compileRoutes(routes).route(targetOf(host), 'GET', requesterOf(naming(reported)));
    expect(found?.target.scheme).toBe('https');
    return [found?.route.id, ...(found?.guards ?? []).map(({ id }) => `+${id}`), found?.target.host].join(
      ' ',
    );
  }

  it.each<[string, Routes]>([
    ['a later route', [BLOG, SHOP]],
    ['an earlier route', [SHOP, BLOG]],
    ['no route', [BLOG]],
    ['a catch-all route', [BLOG, CATCH_ALL]],
    ['a route with a wildcard', [BLOG, route('all', ['*.test'])]],
    [
      'a route of its own, beside a shared one',
      [route('both', ['*.test'], { match: { paths: ['/a'] } }), SHOP, BLOG],
    ],
    [
      'a route of its own, before one for some of its paths',
      [SHOP, route('api', ['shop.test'], { match: { paths: ['/api/*'] } }), route('blog', ['*.test'])],
    ],
    ['a route of its own, before a wildcard', [SHOP, route('blog', ['*.test'])]],
    [
      'a route that trusts the header',
      [route('shop', ['shop.test'], { request: { trustedHeaders: ['X-*'] } }), BLOG],
    ],
    ['no route, and the site names its port', [route('blog', ['blog.test:443'])]],
  ])('does not move a site to a host that has %s', (_what, routes) => {
    expect(routed(routes, 'blog.test', 'shop.test')).toBe('blog blog.test');
  });

  it('does not move a site on a route for all hosts', () => {
    const assets = route('assets', ['*'], { match: { paths: ['/x'] } });
    expect(routed([assets, BLOG, SHOP], 'blog.test', 'shop.test')).toBe('assets blog.test');
  });

  it('does not move one site of an intranet to another', () => {
    const routes = [route('hr', ['hr.internal']), route('wiki', ['wiki.internal'])];
    expect(routed(routes, 'wiki.internal', 'hr.internal')).toBe('wiki wiki.internal');
  });

  it.each([
    '127.0.0.1',
    '[::1]',
    'localhost',
    'roundel',
    'edge.internal',
    'edge.ns.svc.cluster.local',
    'a.b.workers.dev',
  ])('counts if the proxy calls the edge %s, even if a route has that name', (name) => {
    const routes = [SHOP, route('edge', [name])];
    expect(routed(routes, `${name}:8787`, 'shop.test')).toBe('shop shop.test');
    expect(routed(routes, name, 'other.test')).toBe('edge other.test');
  });

  it.each<[string, Routes]>([
    ['no route', [SHOP, CATCH_ALL]],
    [
      'only a health check',
      [route('health', ['edge.test'], { match: { paths: ['/up'] }, respond: {} }), SHOP],
    ],
    [
      "the site's route",
      [route('api', ['shop.test'], { match: { paths: ['/api/*'] } }), route('shop', ['*.test'])],
    ],
    [
      'a route that trusts it',
      [SHOP, route('edge', ['edge.test'], { request: { trustedHeaders: [_name] } })],
    ],
  ])('counts if %s names Host', (_what, routes) => {
    expect(routed(routes, 'edge.test', 'shop.test')).toBe('shop shop.test');
  });

  it('may add a port to the site', () => {
    expect(routed([BLOG, SHOP], 'shop.test', 'shop.test:8443')).toBe('shop shop.test:8443');
  });

  it('still applies the access rules of its host if it is ignored', () => {
    const closed = route('shop', ['shop.test'], { allow: [] });
    expect(routed([closed, BLOG], 'blog.test', 'shop.test')).toBe('blog +shop blog.test');
    expect(routed([BLOG, closed], 'blog.test', 'shop.test')).toBe('blog +shop blog.test');
  });

  it("does not skip a site's redirect by naming its destination", () => {
    const moved = route('moved', ['blog.test'], {
      respond: { headers: { Location: 'https://shop.test/x' } },
    });
    expect(routed([moved, CATCH_ALL], 'blog.test', 'shop.test')).toBe('moved blog.test');
  });

  it('is explained as it is routed', () => {
    const passedOver = (host: string) =>
      compileRoutes([SHOP, BLOG]).passedOver(targetOf(host), 'GET', requesterOf(naming('shop.test')));
    expect(passedOver('blog.test')).toEqual([{ route: 'shop', because: 'host' }]);
    expect(passedOver('edge.test')).toEqual([]);
  });
});

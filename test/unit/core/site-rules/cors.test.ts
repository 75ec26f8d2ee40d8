// Which origins a route's `cors` allows, which route handles a preflight, and which settings are refused.
import { describe, expect, it } from 'vitest';
import { routePreflight } from '../../../../core/config/routing/cors-routing.ts';
import { compileRoutes } from '../../../../core/config/routing/route-table.ts';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';
import { parseTarget, type Target } from '../../../../core/http/url/target.ts';

const APP = 'https://app.example';
const cors = { origins: [APP] };
const parse = (routes: readonly object[]) =>
  parseConfig({
    pools: { web: { backends: [{ id: 'a', url: 'http://a.example' }] } },
    routes: routes.map((route, index) => ({
      id: `r${index}`,
      ...('pool' in route ? {} : { respond: {} }),
      ...route,
    })),
  });

function routed(routes: readonly object[], origin = APP, names = '') {
  const parsed = parse(routes);
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  const received = [
    ['origin', origin],
    ['access-control-request-method', 'PUT'],
    ['access-control-request-headers', names],
  ] as const;
  const target = parseTarget('https://api.example/x?v=1') as Target;
  const requester = { received, peer: { clientIp: '192.0.2.1' } };
  return routePreflight(compileRoutes(parsed.config.routes), target, 'OPTIONS', requester)?.routed;
}

/** The id of the route that handles the preflight. */
const routeOf = (...request: Parameters<typeof routed>): string | null =>
  routed(...request)?.route.id ?? null;

describe('origins', () => {
  // A route with a condition on cookies handles only the preflights that it allows.
  const allows = (pattern: string, origin: string) =>
    routeOf([{ match: { cookies: { a: '1' } }, cors: { origins: [pattern] } }], origin) !== null;

  it.each([
    [APP, [APP], ['http://app.example', `${APP}:8443`, `${APP}.evil.example`, `${APP}, ${APP}`, 'null', '']],
    [
      'https://*.a.example',
      ['https://x.a.example', 'https://x.y.a.example'],
      ['https://a.example', 'https://xa.example', 'https://.a.example', 'https://evil.example/.a.example'],
    ],
    [
      'http://localhost:*',
      ['http://localhost', 'http://localhost:3000'],
      ['http://localhost.evil.example', 'http://localhost:1@evil.example'],
    ],
    ['null', ['null'], [APP]],
    ['capacitor://localhost', ['capacitor://localhost'], ['http://localhost']],
    ['*', [APP, 'null'], []],
  ])('%s allows %j and not %j', (pattern, allowed, others) => {
    expect([...allowed, ...others].filter((origin) => allows(pattern, origin))).toEqual(allowed);
  });

  it.each([
    [{ origins: [`${APP}/`] }, 'without a path'],
    [{ origins: ['app.example'] }, 'or an origin'],
    [{ origins: ['https://App.example'] }, 'lower-case'],
    [{ origins: ['https://*app.example'] }, 'or an origin'],
    [{ origins: ['https://*'] }, 'or an origin'],
    [{ origins: [`${APP}:443`] }, 'default port'],
    [{ origins: ['*'], credentials: true }, 'every site'],
    [{ origins: ['null'], credentials: true }, 'every site'],
  ])('%j is refused', (refused, message) => {
    expect(parse([{ cors: refused }])).toMatchObject({
      errors: [{ path: 'routes[0].cors.origins[0]', message: expect.stringContaining(message) }],
    });
  });
});

describe('the route of a preflight', () => {
  it.each([
    [{ methods: ['PUT'] }, '', 'r0', null],
    [{ methods: ['GET', 'OPTIONS'] }, '', 'r1', 'r1'],
    [{ query: { v: '2' } }, '', 'r1', 'r1'],
    [{ clients: ['10.0.0.0/8'] }, '', 'r1', 'r1'],
    [{ headers: { Origin: APP } }, '', 'r0', null],
    [{ headers: { Authorization: '*' } }, 'authorization', 'r0', null],
    [{ headers: { Authorization: '*' } }, '', 'r1', 'r1'],
    [{ headers: { Authorization: null } }, 'authorization', 'r1', 'r1'],
    [{ headers: { Authorization: null } }, '', 'r0', null],
    [{ headers: { 'X-*': '2' } }, 'x-version', 'r0', 'r1'],
    [{ headers: { Accept: 'application/json' } }, '', 'r0', 'r1'],
    [{ cookies: { beta: '1' } }, '', 'r0', 'r1'],
  ])('%j, announcing "%s": %s, or %s if the first route has no cors', (match, names, withCors, without) => {
    expect(routeOf([{ match, cors }, { cors }], APP, names)).toBe(withCors);
    expect(routeOf([{ match }, { cors }], APP, names)).toBe(without);
  });

  it.each([
    [null, '', ['r0']],
    [null, 'authorization', []],
    ['*', '', []],
    ['*', 'authorization', ['r0']],
  ])(
    'has the guards of the announced request: Authorization %s, announcing "%s"',
    (wanted, names, guards) => {
      const guard = { match: { paths: ['/X'], headers: { Authorization: wanted } } };
      expect(routed([guard, { pool: 'web', cors }], APP, names)?.guards?.map(({ id }) => id)).toEqual(guards);
    },
  );
});

// The admin API's table of routes, and the router that loads operations from it.
import { expect, it, vi } from 'vitest';
import { json, operation } from '../../worker/api/operation.ts';
import { matchesTemplate } from '../../worker/api/path-values.ts';
import { createAdminApi } from '../../worker/control-plane/admin-api.ts';
import { LAZY_OPERATIONS, loadOperations } from '../../worker/control-plane/operations.ts';
import type { Edge } from '../../worker/isolate/edge.ts';

const defined = await loadOperations();

it('lists exactly the operations that the modules define', async () => {
  const routed = await Promise.all(LAZY_OPERATIONS.map(({ load }) => load()));
  expect(routed.map(({ method, path }) => [method, path])).toEqual(
    defined.map(({ method, path }) => [method, path]),
  );
});

it('has no route that an earlier one hides', () => {
  for (const route of LAZY_OPERATIONS) {
    const first = LAZY_OPERATIONS.find(
      ({ method, path }) =>
        method === route.method && matchesTemplate(path.split('/'), route.path.split('/')),
    );
    expect(first).toBe(route);
  }
});

it.each([
  ['/pools/web', true],
  ['/pools/a%2Fb', true],
  ['/pools/', false],
  ['/pools/web/', false],
  ['/%70ools/web', false],
  ['', false],
])('"%s" matches /pools/{pool}: %s', (path, expected) => {
  expect(matchesTemplate('/pools/{pool}'.split('/'), path.split('/'))).toBe(expected);
});

it('loads an operation once, and serves HEAD by its GET', async () => {
  const route = { method: 'GET', path: '/pools/{pool}' } as const;
  const load = vi.fn(async () =>
    operation({
      ...route,
      allowed: 'anyone',
      summary: '',
      responses: {},
      handle: async ({ path }) => json(path, { etag: '"1"' }),
    }),
  );
  const api = createAdminApi([{ ...route, load }]);
  const bindings = { edge: {} as Edge, prefix: '', rawPath: '/pools/web', requestId: 'r' };
  const send = (method: string) =>
    api.fetch(new Request('http://edge.test/pools/web', { method }), bindings, {} as ExecutionContext);
  expect(load).not.toHaveBeenCalled();
  expect(await (await send('GET')).json()).toEqual({ pool: 'web' });
  const head = await send('HEAD');
  expect([head.status, head.headers.get('etag'), head.body]).toEqual([200, '"1"', null]);
  expect(load).toHaveBeenCalledOnce();
});

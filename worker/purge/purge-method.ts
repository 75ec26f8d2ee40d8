// Handles the method PURGE, which plugins for Varnish, nginx and Fastly send to the page's own URL. It needs a route
// that allows it, and a token. Elsewhere, PURGE is a method like any other.
import { routeTableOf } from '../../core/config/routing/route-table.ts';
import { askerOf } from '../data-plane/request/client-address.ts';
import { fieldsOf } from '../data-plane/request/headers.ts';
import type { Edge } from '../isolate/edge.ts';

const TAG_FIELDS = ['surrogate-key', 'xkey', 'cache-tag', 'roundel-cache-tag'];

/** null if the request is for the data plane. */
export async function answerPurge(
  request: Request,
  edge: Edge,
  context: ExecutionContext,
): Promise<Response | null> {
  const snapshot = await edge.snapshots.current(context);
  const target = edge.targetOf(request.url);
  if (snapshot === null || target.type !== 'target') return null;
  const received = fieldsOf(request.headers);
  const routed = routeTableOf(snapshot.config).route(target, request.method, askerOf(request, received));
  if (routed === null || !routed.route.cache.purgeMethod) return null;

  const [{ rolesOf, roleFor }, { Problem, problemResponse }, { runPurge }, { purgeSchema }, { validated }] =
    await Promise.all([
      import('../api/auth.ts'),
      import('../api/problem.ts'),
      import('./run-purge.ts'),
      import('./purge-wish.ts'),
      import('../api/validate.ts'),
    ]);
  try {
    const role = roleFor(await rolesOf(withToken(request), edge.env), ['purge', 'cache-purge'], 'purge');
    const tags = TAG_FIELDS.flatMap((name) => (request.headers.get(name) ?? '').split(/[\s,]+/)).filter(
      Boolean,
    );
    const soft = request.headers.get('fastly-soft-purge') === '1';
    const selected = tags.length > 0 ? { tags } : { urls: [routed.target.canonicalUrl] };
    const { purgeId } = await runPurge(
      { edge, context },
      role,
      validated(purgeSchema, { ...selected, soft }),
    );
    return Response.json({ status: 'ok', id: purgeId });
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    return problemResponse(error, edge.newRequestId());
  }
}

/** Fastly's clients send the token in a header of their own. */
function withToken(request: Request): Request {
  const key = request.headers.get('fastly-key');
  return key === null ? request : new Request(request.url, { headers: { authorization: `Bearer ${key}` } });
}

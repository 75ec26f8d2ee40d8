// The error for an admin API request that no operation handles: 405 if the path exists, otherwise 404. It suggests the
// request that was probably meant.
import type { OperationRoute } from './operation.ts';
import { matchesTemplate } from './path-values.ts';
import { Problem } from './problem.ts';

export function noOperation(
  operations: readonly OperationRoute[],
  method: string,
  { prefix, rawPath }: { readonly prefix: string; readonly rawPath: string },
): Problem {
  const item = `${rawPath.replace(/\/$/, '')}/ID`;
  // Many APIs create an item by a POST to its collection. Here the client chooses the id, so it is a PUT.
  const meant = methodsAt(operations, item).find((one) => one === (method === 'POST' ? 'PUT' : method));
  const suggestion = meant && `did you mean ${meant} ${prefix}${item}?`;
  const allow = methodsAt(operations, rawPath).join(', ');
  if (allow !== '') {
    const detail = `Method ${method} is not allowed: this resource supports ${allow}`;
    return new Problem('method-not-allowed', meant ? `${detail}; ${suggestion}` : detail, {
      headers: { allow },
    });
  }
  // A collection without an endpoint of its own is a part of its parent.
  const parent = rawPath.replace(/\/[^/]*$/, '');
  const isInParent = method === 'GET' && methodsAt(operations, parent).includes('GET');
  const hint =
    hintFor(prefix, rawPath) ??
    (isInParent ? `did you mean GET ${prefix}${parent}?` : suggestion) ??
    `${prefix}/openapi.json lists the endpoints, and takes the same token`;
  return new Problem('not-found', `No endpoint at ${prefix}${rawPath}: ${hint}`);
}

function hintFor(prefix: string, rawPath: string): string | null {
  if (/^\/v1\/kv\/[^/]+\/[^/]*\/./.test(rawPath)) return 'write a "/" within a key as %2F';
  if (/^\/v1\/(config\/)?routes(\/|$)/.test(rawPath))
    return `to change a route, edit the response of GET ${prefix}/v1/config, and PUT it there`;
  return null;
}

function methodsAt(operations: readonly OperationRoute[], rawPath: string): string[] {
  const segments = rawPath.split('/');
  const methods = operations
    .filter(({ path }) => matchesTemplate(path.split('/'), segments))
    .flatMap(({ method }) => (method === 'GET' ? ['GET', 'HEAD'] : [method]));
  return [...new Set(methods)];
}

// Serves the admin API's operations as a Hono application: routing, authentication, validation, and errors as problem
// documents. Routes match the raw path below the prefix; Hono's own decoding is switched off.
import { Hono } from 'hono';
import { TrieRouter } from 'hono/router/trie-router';
import { type Role, roleFor } from '../api/auth.ts';
import { rolesOfCaller } from '../api/browser-session.ts';
import { noOperation } from '../api/no-operation.ts';
import type { BodyDefinition, LazyOperation, Operation } from '../api/operation.ts';
import { pathValues } from '../api/path-values.ts';
import { Problem, problemResponse, statusOf } from '../api/problem.ts';
import { readQuery } from '../api/query.ts';
import { readJson } from '../api/read-body.ts';
import { validated } from '../api/validate.ts';
import type { Edge } from '../isolate/edge.ts';

export interface ControlBindings {
  readonly edge: Edge;
  readonly prefix: string;
  readonly rawPath: string;
  readonly requestId: string;
}

export interface AdminApi {
  fetch(request: Request, bindings: ControlBindings, context: ExecutionContext): Response | Promise<Response>;
}

/** Requests for a single key are by far the most frequent, so they bypass the router. */
export function createAdminApi(operations: readonly (Operation | LazyOperation)[]): AdminApi {
  const api = createRouter(operations);
  const direct = operations.filter(({ path }) => path === KV_PATH);
  return {
    fetch(request, bindings, context) {
      const operation = isKvPath(bindings.rawPath)
        ? direct.find(({ method }) => method === request.method)
        : undefined;
      if (operation === undefined) return api.fetch(request, bindings, context);
      const { requestId } = bindings;
      return loadAndPerform(operation, request, bindings, context).catch((error) =>
        failure(error, requestId),
      );
    },
  };
}

const KV_PATH = '/v1/kv/{namespace}/{key}';
const KV_PREFIX = '/v1/kv/';
/**
 * A caller who sends one of these parameters relies on its effect, so a key-value endpoint that does not support it
 * rejects the request.
 */
const KV_NEVER_IGNORED = [
  'after',
  'consistency',
  'dryRun',
  'hold',
  'prefix',
  'tags',
  'ttl',
  'ttlMs',
  'ttlSeconds',
  'watch',
];

/** True for exactly two segments after the prefix. */
function isKvPath(rawPath: string): boolean {
  if (!rawPath.startsWith(KV_PREFIX)) return false;
  const slash = rawPath.indexOf('/', KV_PREFIX.length);
  return slash > KV_PREFIX.length && slash < rawPath.length - 1 && rawPath.indexOf('/', slash + 1) < 0;
}

function createRouter(
  operations: readonly (Operation | LazyOperation)[],
): Hono<{ Bindings: ControlBindings }> {
  const api = new Hono<{ Bindings: ControlBindings }>({
    // The default router compiles all routes first, and an isolate may get only a single call.
    router: new TrieRouter(),
    getPath: (_request, options) => options?.env?.rawPath ?? '',
  });

  for (const operation of operations) {
    api.on(operation.method, honoPath(operation.path), (context) =>
      loadAndPerform(operation, context.req.raw, context.env, context.executionCtx as ExecutionContext),
    );
  }
  api.notFound(({ req, env }) =>
    rolesOfCaller(req.raw, env.edge)
      .then(() => problemResponse(noOperation(operations, req.method, env), env.requestId))
      .catch((error) => failure(error, env.requestId)),
  );
  api.onError((error, context) => failure(error, context.env.requestId));
  return api;
}

const loaded = new WeakMap<LazyOperation, Operation>();

async function loadAndPerform(
  given: Operation | LazyOperation,
  request: Request,
  bindings: ControlBindings,
  context: ExecutionContext,
): Promise<Response> {
  if (!('load' in given)) return perform(given, request, bindings, context);
  const operation = loaded.get(given) ?? (await given.load());
  loaded.set(given, operation);
  return perform(operation, request, bindings, context);
}

async function perform(
  operation: Operation,
  request: Request,
  bindings: ControlBindings,
  context: ExecutionContext,
): Promise<Response> {
  try {
    return await authorizeAndHandle(operation, request, bindings, context);
  } catch (thrown) {
    const error = namingBindings(thrown, bindings.edge);
    if (error instanceof Problem && operation.refusal !== undefined) return operation.refusal(error);
    throw error;
  }
}

/** The objects call each other, so a missing binding may show as any other failure. Retrying does not help then. */
function namingBindings(error: unknown, { missingBindings }: Edge): unknown {
  if (!missingBindings) return error;
  if (!(error instanceof Problem)) {
    console.error('A request to the admin API failed:', error);
    return new Problem('internal', `Cannot respond: ${missingBindings}`);
  }
  if (statusOf(error.code) < 500) return error;
  const { 'retry-after': _, ...headers } = error.extras.headers ?? {};
  const detail = error.message.includes(missingBindings)
    ? error.message
    : `${error.message}; ${missingBindings}`;
  return new Problem(error.code, detail, { ...error.extras, headers });
}

async function authorizeAndHandle(
  operation: Operation,
  request: Request,
  { edge, rawPath, requestId }: ControlBindings,
  context: ExecutionContext,
): Promise<Response> {
  let role: Role | null = null;
  if (operation.allowed !== 'anyone') {
    const roles = await rolesOfCaller(request, edge);
    role = roleFor(roles, operation.allowed, `${operation.method} ${operation.path}`);
  }
  const path = pathValues(operation.path, rawPath);
  const unsupported = operation.path.startsWith(KV_PREFIX) ? KV_NEVER_IGNORED : [];
  const query = operation.query ? readQuery(operation.query, request.url, unsupported) : {};
  const body = await bodyOf(operation.body, request);
  return operation.handle({
    request,
    edge,
    context,
    requestId,
    role,
    path,
    query,
    body,
  });
}

async function bodyOf(definition: BodyDefinition<unknown> | undefined, request: Request): Promise<unknown> {
  switch (definition?.type) {
    case undefined:
    case 'bytes':
      return undefined;
    case 'json':
      return validated(definition.schema, await readJson(request, definition.mayBeEmpty));
    case 'document': {
      // Any content type is accepted if the body parses, except JSON Patch (RFC 6902): it would be taken for a
      // document.
      const type = request.headers.get('content-type') ?? '';
      if (/^application\/json-patch\+json\b/i.test(type)) {
        throw new Problem(
          'unsupported-media-type',
          'Cannot apply a JSON Patch: send application/merge-patch+json',
          {
            headers: definition.mergePatch ? { 'accept-patch': 'application/merge-patch+json' } : {},
          },
        );
      }
      return readJson(request);
    }
    default:
      definition satisfies never;
      throw new Error(`Cannot read a body: unknown definition ${JSON.stringify(definition)}`);
  }
}

function failure(error: unknown, requestId: string): Response {
  if (error instanceof Problem) return problemResponse(error, requestId);
  console.error(`Request ${requestId} to the admin API failed:`, error);
  return problemResponse(
    new Problem('internal', 'Internal error: search the log for this request id'),
    requestId,
  );
}

/** "/v1/pools/{pool}" becomes "/v1/pools/:pool". */
function honoPath(path: string): string {
  return path.replace(/\{(\w+)\}/g, ':$1');
}

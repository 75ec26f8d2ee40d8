// Generates the admin API's OpenAPI document from the endpoint definitions, the schemas that validate their input, and
// the JSON Schema of the configuration.
import { OpenAPIRegistry, OpenApiGeneratorV31, type RouteConfig } from '@asteasolutions/zod-to-openapi';
import * as z from 'zod';
import { problemSchema } from '../../core/api/common.ts';
import { backendSchema, documentJsonSchema, poolSchema } from '../../core/config/schema/schema.ts';
import { type BodyDefinition, type DocumentName, type Operation, operation } from '../api/operation.ts';
import { prefixOf } from '../isolate/control-prefix.ts';

const DOCUMENTS: Readonly<Record<DocumentName, () => z.core.JSONSchema.BaseSchema>> = {
  Config: documentJsonSchema,
  Pool: () => z.toJSONSchema(poolSchema, { io: 'input' }),
  Backend: () => z.toJSONSchema(backendSchema, { io: 'input' }),
};

/** Made once for an isolate, when it is first requested. */
let openApiText: string | null = null;

export function openApiCall(loadOperations: () => Promise<readonly Operation[]>): Operation {
  return operation({
    method: 'GET',
    path: '/openapi.json',
    allowed: 'any-token',
    summary: 'This OpenAPI document.',
    responses: { 200: { description: 'OpenAPI 3.1.', schema: z.unknown() } },
    async handle(call) {
      openApiText ??= JSON.stringify(openApiDocument(await loadOperations(), prefixOf(call.edge.env)));
      return new Response(openApiText, { headers: { 'content-type': 'application/json' } });
    },
  });
}

/** `prefix`: path of the control plane. */
function openApiDocument(operations: readonly Operation[], prefix: string): object {
  const registry = new OpenAPIRegistry();
  registry.registerComponent('securitySchemes', 'bearer', { type: 'http', scheme: 'bearer' });
  for (const [name, jsonSchema] of Object.entries(DOCUMENTS)) {
    const { $schema: _dialect, ...described } = jsonSchema();
    registry.registerComponent('schemas', name, described as object);
  }
  for (const operation of operations) registry.registerPath(routeConfig(operation));
  return new OpenApiGeneratorV31(registry.definitions).generateDocument({
    openapi: '3.1.0',
    info: { title: 'Roundel admin API', version: '1' },
    servers: [{ url: prefix }],
  });
}

function routeConfig(operation: Operation): RouteConfig {
  const { method, path, allowed, summary, query, headers, body, responses } = operation;
  const names = [...path.matchAll(/\{(\w+)\}/g)].map(([, name = '']) => name);
  const params = z.object(Object.fromEntries(names.map((name) => [name, z.string()])));
  return {
    method: method.toLowerCase() as Lowercase<typeof method>,
    path,
    summary,
    description: whoMayCall(allowed),
    security: allowed === 'anyone' ? [] : [{ bearer: [] }],
    request: {
      ...(names.length > 0 && { params }),
      ...(query instanceof z.ZodObject && { query }),
      ...(headers && { headers }),
      ...(body && { body: { required: !mayBeEmpty(body), content: bodyContent(body) } }),
    },
    responses: {
      ...Object.fromEntries(
        Object.entries(responses).map(([status, { description, schema }]) => [
          status,
          { description, ...(schema && { content: { 'application/json': { schema } } }) },
        ]),
      ),
      default: {
        description: 'Error details.',
        content: { 'application/problem+json': { schema: problemSchema } },
      },
    },
  };
}

const mayBeEmpty = (body: BodyDefinition<unknown>): boolean =>
  body.type === 'json' && body.mayBeEmpty === true;

function whoMayCall(allowed: Operation['allowed']): string {
  if (allowed === 'anyone') return 'Needs no token.';
  if (allowed === 'any-token') return 'Needs a token of any role.';
  return `Needs a token of the role ${['admin', ...allowed].join(' or ')}.`;
}

function bodyContent(body: BodyDefinition<unknown>): Record<string, { schema: z.ZodType | object }> {
  switch (body.type) {
    case 'json':
      return { 'application/json': { schema: body.schema } };
    case 'document':
      // A merge patch looks like the document, but every field is optional, and null removes one.
      return body.mergePatch
        ? { 'application/merge-patch+json': { schema: { type: 'object' } } }
        : { 'application/json': { schema: { $ref: `#/components/schemas/${body.describedBy}` } } };
    case 'bytes':
      return { '*/*': { schema: { type: 'string', format: 'binary' } } };
    default:
      body satisfies never;
      throw new Error(`Cannot describe a body: unknown definition ${JSON.stringify(body)}`);
  }
}

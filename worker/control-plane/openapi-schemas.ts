// The component schemas of the OpenAPI document, in the forms that client generators need: the configuration as it is
// written, and as a merge patch.
import * as z from 'zod';
import { backendSchema, documentJsonSchema, poolSchema } from '../../core/config/schema/schema.ts';
import type { DocumentName } from '../api/operation.ts';

type Schema = z.core.JSONSchema.JSONSchema;

const NULL: Schema = { type: 'null' };

const ref = (name: string): Schema => ({ $ref: `#/components/schemas/${name}` });

export const DOCUMENT_BODIES: Readonly<Record<DocumentName, { whole: Schema; patch: Schema }>> = {
  Config: { whole: orWithVersion(ref('ConfigDocument')), patch: orWithVersion(ref('ConfigPatch')) },
  Pool: { whole: ref('PoolDocument'), patch: ref('PoolPatch') },
  Backend: { whole: ref('BackendPut'), patch: ref('BackendPatch') },
};

/** Completes the components that were generated from the operations' own schemas. */
export function componentSchemas(generated: Readonly<Record<string, object>>): Record<string, unknown> {
  const Config = withoutDialect(documentJsonSchema());
  const Pool = withoutDialect(z.toJSONSchema(poolSchema, { io: 'input' }));
  const Backend = withoutDialect(z.toJSONSchema(backendSchema, { io: 'input' }));
  const backend = withoutDefaults(Backend);
  const pool = withoutDefaults(withField(Pool, 'backends', { items: ref('BackendDocument') }));
  const config = withoutDefaults(withField(Config, 'routes', { items: ref('RouteDocument') }));
  const withPools = (each: Schema) => withField(config, 'pools', { additionalProperties: each });
  const route = withoutDefaults(fieldOf(Config, 'routes').items as Schema);
  const patch = asMergePatch(withPools(ref('PoolPatch')));
  const routesById: Schema = { type: 'object', additionalProperties: { anyOf: [ref('RoutePatch'), NULL] } };
  return {
    // Editors, such as the dashboard's, read the defaults from these three.
    Config,
    Pool,
    Backend,
    ...mapSchemas(generated, withoutDefaults),
    ConfigDocument: withPools(ref('PoolDocument')),
    ConfigPatch: withField(patch, 'routes', {
      anyOf: [...(fieldOf(patch, 'routes').anyOf ?? []), routesById],
    }),
    RouteDocument: route,
    RoutePatch: asMergePatch(route),
    PoolDocument: pool,
    PoolPatch: asMergePatch(pool),
    BackendDocument: backend,
    BackendPut: { ...backend, required: backend.required?.filter((name) => name !== 'id') },
    BackendPatch: asMergePatch(backend),
  };
}

/** Also allows the response of `GET /v1/config` as a body. */
function orWithVersion(config: Schema): Schema {
  const withVersion: Schema = {
    type: 'object',
    properties: {
      version: { type: 'integer' },
      config,
      createdAt: { type: 'integer' },
      createdBy: { type: 'string' },
    },
    required: ['version', 'config'],
    additionalProperties: false,
  };
  return { anyOf: [config, withVersion] };
}

/**
 * Moves each default into the description. openapi-typescript makes a field with a `default` required, which is wrong
 * both for a request and for a configuration that is returned as it was written.
 */
function withoutDefaults({ default: value, ...schema }: Schema): Schema {
  const { description = '', items, anyOf, oneOf, allOf } = schema;
  const text = JSON.stringify(value);
  return {
    ...mapFields(schema, withoutDefaults),
    ...(value !== undefined &&
      text !== '{}' && { description: `${description} Default: \`${text}\`.`.trim() }),
    ...(isSchema(items) && { items: withoutDefaults(items) }),
    ...(anyOf && { anyOf: anyOf.map(withoutDefaults) }),
    ...(oneOf && { oneOf: oneOf.map(withoutDefaults) }),
    ...(allOf && { allOf: allOf.map(withoutDefaults) }),
  };
}

/** RFC 7396: every field is optional, null removes one, and an array is replaced whole. */
function asMergePatch({ required: _required, oneOf, ...schema }: Schema): Schema {
  const forms = oneOf ?? schema.anyOf;
  if (!forms) {
    return mapFields(schema, ({ description, ...field }) => ({
      ...(description && { description }),
      anyOf: [asMergePatch(field), NULL],
    }));
  }
  // A patch that switches to another form of a union has to remove the fields of the previous one.
  const removals = Object.fromEntries(
    forms.flatMap(({ properties = {} }) => Object.keys(properties).map((name) => [name, NULL])),
  );
  const anyOf = forms
    .map(asMergePatch)
    .map((form) => (form.properties ? { ...form, properties: { ...removals, ...form.properties } } : form));
  return { ...schema, anyOf };
}

/** Converts the fields of an object, or the values of a record. */
function mapFields(schema: Schema, convert: (field: Schema) => Schema): Schema {
  const { properties, additionalProperties } = schema;
  return {
    ...schema,
    ...(properties && { properties: mapSchemas(properties, convert) }),
    ...(isSchema(additionalProperties) && { additionalProperties: convert(additionalProperties) }),
  };
}

const mapSchemas = (schemas: object, convert: (schema: Schema) => Schema): Record<string, Schema> =>
  Object.fromEntries(Object.entries(schemas).map(([name, schema]) => [name, convert(schema)]));

const isSchema = (value: unknown): value is Schema => typeof value === 'object' && !Array.isArray(value);

const withoutDialect = ({ $schema: _dialect, ...schema }: Schema): Schema => schema;

const fieldOf = (schema: Schema, name: string): Schema => schema.properties?.[name] as Schema;

const withField = (schema: Schema, name: string, keywords: Schema): Schema => ({
  ...schema,
  properties: { ...schema.properties, [name]: { ...fieldOf(schema, name), ...keywords } },
});

// Derives the JSON Schema of a complete route, and relaxed schemas for a route and for `routeDefaults` as users write
// them, where either may leave fields to the other. Editors use the relaxed ones.
import * as z from 'zod';
import { routeSchema } from './route-schema.ts';

export type JsonSchema = z.core.JSONSchema.BaseSchema;

export const ROUTE_DEFAULTS_DESCRIPTION = 'Any route fields except `id`. Every route inherits them.';

const NULL: JsonSchema = { type: 'null' };

let cachedSchema: JsonSchema | null = null;

/** The JSON Schema of an effective route. It is computed at the first call. */
export function routeJsonSchema(): JsonSchema {
  cachedSchema ??= z.toJSONSchema(routeSchema, { io: 'input' });
  return cachedSchema;
}

/** The alternatives of a union, or the schema itself. */
export function formsOf(schema: JsonSchema): readonly JsonSchema[] {
  return (schema.anyOf ?? schema.oneOf)?.flatMap(formsOf) ?? [schema];
}

/** For editors, which check a document as it is written. */
export function writtenRouteSchemas(): { readonly route: JsonSchema; readonly defaults: JsonSchema } {
  const { $schema: _dialect, properties: { id = {}, ...properties } = {}, ...route } = routeJsonSchema();
  const routeFields = partial({ ...route, properties }, true);
  return {
    route: { ...routeFields, properties: { id, ...routeFields.properties }, required: ['id'] },
    defaults: { ...partial({ ...route, properties }, false), description: ROUTE_DEFAULTS_DESCRIPTION },
  };
}

/** Requires no field at any depth, except in lists, which are not merged. With `mayRemove`, every field may be null. */
function partial({ required: _required, ...schema }: JsonSchema, mayRemove: boolean): JsonSchema {
  const { anyOf, properties, additionalProperties: named } = schema;
  const field = (inner: JsonSchema | boolean): JsonSchema | boolean => {
    if (typeof inner === 'boolean') return inner;
    const { description, ...form } = partial(inner, mayRemove);
    return { ...(mayRemove ? { anyOf: [form, NULL] } : form), ...(description && { description }) };
  };
  // A route that chooses one alternative may remove the fields of another.
  const removals = (mayRemove && anyOf ? anyOf : []).flatMap((form) => Object.keys(form.properties ?? {}));
  const withRemovals = (form: JsonSchema): JsonSchema =>
    form.properties
      ? {
          ...form,
          properties: { ...Object.fromEntries(removals.map((name) => [name, NULL])), ...form.properties },
        }
      : form;
  return {
    ...schema,
    ...(anyOf && { anyOf: anyOf.map((form) => withRemovals(partial(form, mayRemove))) }),
    ...(named && { additionalProperties: field(named) }),
    ...(properties && {
      properties: Object.fromEntries(Object.entries(properties).map(([name, inner]) => [name, field(inner)])),
    }),
  };
}

// That the parser's mark changes with whatever the parser makes of a document.
import { expect, it } from 'vitest';
import { z } from 'zod';
import { configSchema } from '../../../../core/config/schema/schema.ts';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';
import {
  DOCUMENT_OF_ALL_PARTS,
  parserFingerprint,
} from '../../../../core/config/validate/parser-fingerprint.ts';

type Schema = z.core.JSONSchema.BaseSchema;

/** The schema paths that have defaults or children, and that none of the values uses. */
function unused(schema: Schema, values: readonly unknown[], path: string): string[] {
  const { properties = {}, items, additionalProperties: valueSchema } = schema;
  const objects = values.filter((value) => typeof value === 'object' && value !== null) as object[];
  const inner = Object.entries(properties).flatMap(([name, property]) => {
    const found = objects.flatMap((value) => (Object.hasOwn(value, name) ? [Reflect.get(value, name)] : []));
    const matters =
      'default' in (property as Schema) || ['object', 'array'].includes(`${(property as Schema).type}`);
    if (found.length === 0) return matters ? [`${path}.${name}`] : [];
    return unused(property as Schema, found, `${path}.${name}`);
  });
  const all = objects.flatMap((value) => Object.values(value));
  const childSchema = schema.type === 'array' ? items : valueSchema;
  const isPart = typeof childSchema === 'object' && 'properties' in childSchema;
  if (isPart && all.length === 0) return [...inner, `${path}[]`];
  return isPart ? [...inner, ...unused(childSchema as Schema, all, `${path}[]`)] : inner;
}

it('is made of a document that uses every part of the schema', () => {
  const parsed = parseConfig(DOCUMENT_OF_ALL_PARTS);
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  const schema = z.toJSONSchema(configSchema, { io: 'output' }) as Schema;
  expect(unused(schema, [parsed.config], 'config')).toEqual([]);
  // The walk does find what is missing.
  const { mirror, ...route } = parsed.config.routes[0] ?? {};
  expect(mirror).toBeDefined();
  expect(unused(schema, [{ ...parsed.config, routes: [route] }], 'config')).toEqual([
    'config.routes[].split',
    'config.routes[].mirror',
    'config.routes[].respond',
  ]);
});

it('shows the rules for times that do not fit', () => {
  const parsed = configSchema.parse(DOCUMENT_OF_ALL_PARTS);
  const made = JSON.parse(parserFingerprint()).config as typeof parsed;
  for (const part of ['timeouts', 'retry', 'outlier', 'health'] as const) {
    expect(made.pools.short?.[part]).not.toEqual(parsed.pools.short?.[part]);
  }
  for (const part of ['timeouts', 'retry'] as const) {
    expect(made.pools.long?.[part]).not.toEqual(parsed.pools.long?.[part]);
  }
  expect(made.shards).not.toEqual(parsed.shards);
});

// The configuration reference matches the schema.
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { configJsonSchema } from '../../../core/config/schema/schema.ts';
import { MARK, type SchemaNode, withFieldTables } from '../../../local/bundle/configuration-page.ts';

const page = readFileSync(new URL('../../../docs/reference/configuration.md', import.meta.url), 'utf8');

it('docs/reference/configuration.md is as the schema has it', () => {
  const current = withFieldTables(page, configJsonSchema());
  expect(page === current, 'docs/reference/configuration.md is behind core/config: run `npm run docs`').toBe(
    true,
  );
});

it('every field of the configuration has a type and a meaning', () => {
  const rows = withFieldTables(MARK, configJsonSchema())
    .split('\n')
    .filter((line) => line.startsWith('| `'))
    .map((line) => line.split(/(?<!\\)\|/).map((cell) => cell.trim()));
  expect(rows.length).toBeGreaterThan(100);
  expect(rows.filter(([, , type, , meaning]) => !type || !meaning).map(([, name]) => name)).toEqual([]);
});

it('links in descriptions are relative to docs/, and in the tables to docs/reference/', () => {
  const links =
    '[a](caching.md#tags) [b](reference/http.md) [c](internals/testing.md) [d](https://example.com/d.md)';
  const schema: SchemaNode = {
    type: 'object',
    properties: { field: { type: 'string', description: links } },
  };
  const lines = withFieldTables(`[By hand](api.md)\n${MARK}`, schema).trimEnd().split('\n');
  expect([lines[0], lines.at(-1)]).toEqual([
    '[By hand](api.md)',
    '| `field` | string |  | [a](../caching.md#tags) [b](http.md) [c](../internals/testing.md) [d](https://example.com/d.md) |',
  ]);
});

it('the tables say once what forms, nested objects and descriptions repeat', () => {
  const path: SchemaNode = { type: 'string', description: 'A path. `*` matches any characters.' };
  const waitMs: SchemaNode = { type: 'integer', description: 'Wait in milliseconds.' };
  const form = (type: string, more = {}): SchemaNode => ({
    properties: { type: { const: type, description: `By ${type}.` }, waitMs, ...more },
  });
  const extra: SchemaNode = { type: 'object', description: 'It inherits.', properties: { path } };
  const schema: SchemaNode = {
    properties: {
      path,
      more: { type: 'array', description: 'More checks.', items: extra },
      other: { type: 'object', properties: { path } },
      source: { description: 'A source.', oneOf: [form('a', { path }), form('b', { path }), form('c')] },
    },
  };
  const rows = withFieldTables(MARK, schema).match(/^\| `.*/gm);
  expect(rows).toEqual([
    '| `path` | string |  | A path. |',
    '| `more` | list |  | More checks. Each is { path }. It inherits. |',
    '| `other.path` | string |  | A path. |',
    '| `type` | `a` |  | By a. |',
    '| `waitMs` | integer |  | Wait. |',
    '| `path` (`a`, `b`) | string |  | A path. |',
    '| `type` | `b` |  | By b. |',
    '| `type` | `c` |  | By c. |',
  ]);
});

it('the tables name types, ranges, defaults, and fields that lie deeper', () => {
  const limit: SchemaNode = {
    type: 'integer',
    minimum: 0,
    maximum: 5_000,
    default: 7,
    description: 'A limit.',
  };
  const schema: SchemaNode = {
    type: 'object',
    properties: {
      things: {
        type: 'object',
        description: 'By name.',
        additionalProperties: {
          type: 'object',
          required: ['id'],
          properties: {
            id: { type: 'string', description: 'a|b' },
            inner: { type: 'object', properties: { limit } },
            states: { type: 'array', items: { type: 'string', enum: ['on', 'off'] }, description: 'States.' },
          },
        },
      },
    },
  };
  expect(withFieldTables(`By hand.\n${MARK}\nold`, schema)).toBe(`By hand.
${MARK}

## \`things.NAME\`

By name.

| field | type | default | meaning |
|---|---|---|---|
| \`id\` | string | required | a\\|b |
| \`inner.limit\` | integer 0–5,000 | \`7\` | A limit. |
| \`states\` | list of \`on\`, \`off\` |  | States. |
`);
  expect(() => withFieldTables('no mark', schema)).toThrow('Cannot find the line');
});

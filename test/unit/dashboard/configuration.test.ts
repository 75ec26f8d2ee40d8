// The editor's pure parts: which lines changed, where a mistake stands, what the schema allows at the caret.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { configSchema } from '../../../core/config/schema/schema.ts';
import { formatPath } from '../../../core/config/values/field-error.ts';
import { lineAt, offsetOf, parsePath } from '../../../dashboard/views/configuration/field-position.ts';
import { lineChanges } from '../../../dashboard/views/configuration/line-diff.ts';
import { movedKeys } from '../../../dashboard/views/configuration/moved-keys.ts';
import {
  possibleAt,
  type Schema,
  withField,
} from '../../../dashboard/views/configuration/possible-fields.ts';
import { routeSummaries } from '../../../dashboard/views/configuration/route-summaries.ts';
import { jsonText } from '../../../dashboard/words/json-text.ts';
import { NARROW_SPACE } from '../../../dashboard/words/numbers.ts';

describe('changed lines', () => {
  it('stand beside what they replaced', () => {
    const changes = lineChanges(['{', 'a: 1', 'b: 2', 'c: 3', '}'], ['{', 'a: 9', 'c: 3', 'd: 4', '}']);
    expect(changes).toEqual([
      { line: 1, isNew: true, removed: ['a: 1', 'b: 2'] },
      { line: 3, isNew: true, removed: [] },
    ]);
    expect(lineChanges(['x', 'y'], ['y'])).toEqual([{ line: -1, isNew: false, removed: ['x'] }]);
    expect(lineChanges(['x'], ['x'])).toEqual([]);
  });

  it('are the whole part between the first change and the last if there are very many', () => {
    const lines = (name: string) => Array.from({ length: 1_500 }, (_, i) => (i === 700 ? 'same' : name + i));
    const changes = lineChanges(['{', ...lines('a'), '}'], ['{', ...lines('b'), '}']);
    expect(changes).toEqual(lines('a').map((text, i) => ({ line: i + 1, isNew: true, removed: [text] })));
    expect(lineChanges(['{', ...lines('a'), '}'], ['{', '}'])).toEqual([
      { line: 0, isNew: false, removed: lines('a') },
    ]);
  });

  it('together with the lines that stayed make up both texts', () => {
    const text = fc.array(fc.constantFrom('a', 'b', 'c', '}'), { maxLength: 12 });
    fc.assert(
      fc.property(text, text, (before, after) => {
        const changes = lineChanges(before, after);
        const fresh = new Set(changes.filter(({ isNew }) => isNew).map(({ line }) => line));
        const kept = after.filter((_, line) => !fresh.has(line)).length;
        const removed = changes.flatMap((change) => change.removed);
        expect(kept + removed.length).toBe(before.length);
        expect([...removed, ...after.filter((_, line) => !fresh.has(line))].sort()).toEqual(
          [...before].sort(),
        );
      }),
      { seed: 17, numRuns: 300 },
    );
  });
});

describe('a mistake', () => {
  const text = '{\n  "pools": {\n    "x y": { "backends": [{ "id": "a",\n      "url": 7 }] }\n  }\n}';

  it('is found by the path that the edge names, or by what is around it', () => {
    const lineOf = (path: string) => lineAt(text, offsetOf(text, path));
    expect(lineOf('pools["x y"].backends[0].url')).toBe(3);
    expect(lineOf('pools["x y"].backends[0].weight')).toBe(2);
    expect([lineOf('routes'), lineOf('')]).toEqual([0, 0]);
  });

  it('has a path that is read as it was written', { tags: 'slow' }, () => {
    const part = fc.oneof(
      fc.nat(20),
      fc.string({ unit: 'binary', minLength: 1 }).filter((name) => !/^\d+$/.test(name)),
    );
    fc.assert(
      fc.property(fc.array(part, { maxLength: 5 }), (parts) => {
        expect(parsePath(formatPath(parts))).toEqual(parts);
      }),
      { seed: 17, numRuns: 300 },
    );
  });
});

describe('what can be written', () => {
  const schema = z.toJSONSchema(configSchema, { io: 'input', unrepresentable: 'any' }) as Schema;
  const text =
    '{\n  "pools": {\n    "shop": {\n      "backends": [{ "id": "a", "url": "http://a" }]\n    }\n  }\n}';

  it('is what the object around the caret lacks', () => {
    const inBackend = possibleAt(text, text.indexOf('"a"'), schema);
    expect(inBackend.object).toEqual(['pools', 'shop', 'backends', 0]);
    expect(inBackend.fields.map(({ name }) => name)).toContain('weight');
    expect(inBackend.fields.map(({ name }) => name)).not.toContain('url');
    expect(inBackend.current?.name).toBe('id');
    expect(possibleAt('', 0, schema).fields).toEqual([]);
  });

  it('is added with a first value, which can be written over', () => {
    const { fields, object } = possibleAt(text, text.indexOf('"a"'), schema);
    const weight = fields.find(({ name }) => name === 'weight');
    const next = withField(text, object, 'weight', weight?.schema ?? {});
    expect(JSON.parse(next.text).pools.shop.backends[0]).toEqual({ id: 'a', url: 'http://a', weight: 1 });
    expect(next.text.slice(next.from, next.to)).toBe('1');
  });
});

it('a document is written as people write it, and means the same', () => {
  const value = { a: ['x', 1], b: [{ c: [] }], d: {}, e: null, '\u202e': '<script>' };
  expect(jsonText({ a: ['x', 1], d: {} })).toBe('{\n  "a": ["x", 1],\n  "d": {}\n}');
  expect(JSON.parse(jsonText(value))).toEqual(value);
  // What would turn a line around in the editor is visible.
  expect(jsonText(value)).toContain(String.raw`"\u202e"`);
});

it('moved keys are listed by pool, most first', () => {
  const pool = (keysMovedRatio: number) => ({ keysMovedRatio, maxShareBefore: 1, maxShareAfter: 1 });
  const preview = { pools: { a: pool(0.1), b: pool(0.5), c: pool(0) } };
  expect(movedKeys({ preview }).replaceAll(NARROW_SPACE, ' ')).toBe(
    'Keys that move to another backend: 50.0 % of b, 10.0 % of a.',
  );
  expect(movedKeys({ preview: { pools: {} } })).toBe('No keys move to another backend.');
});

it('tells a condition on a value from one that requires an absence, and shows no value', () => {
  const match = { headers: { 'X-Key': ['secret'] }, query: { preview: null } };
  const [summary] = routeSummaries([{ id: 'a', match }]);
  expect(summary?.matches).toBe('by header X-Key · without parameter preview');
});

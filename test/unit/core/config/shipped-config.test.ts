// Configuration files as a project has them: with `$schema`, and shipped with the Worker.
import { expect, it } from 'vitest';
import { documentJsonSchema } from '../../../../core/config/schema/schema.ts';
import { ShippedConfig } from '../../../../core/config/shipped-config.ts';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';

it('accepts `$schema`, and leaves it out of what is stored', () => {
  const document = { routes: [{ id: 'a', respond: {} }] };
  expect(parseConfig({ $schema: './a.json', ...document })).toEqual(parseConfig(document));
  expect(parseConfig(document).ok).toBe(true);
  expect(documentJsonSchema().properties?.$schema).toMatchObject({ type: 'string' });
});

it('refuses a `$schema` that is no string, or not at the top', () => {
  expect(parseConfig({ $schema: 1, l1: { $schema: 'a' } })).toMatchObject({
    errors: [
      { message: expect.stringContaining('must be a string') },
      { message: expect.stringContaining('unknown field') },
    ],
  });
});

it('has the same digest in every release, so that an upgrade does not apply a file again', () => {
  const shipped = new ShippedConfig();
  expect(shipped.digest()).toBeNull();
  shipped.set({ routes: [{ respond: {}, id: 'a' }], pools: {} });
  expect(shipped.digest()).toBe('4291385410-215028404');
});

it.each([null, 'roundel.json', []])('cannot ship %j', (value) => {
  expect(() => new ShippedConfig().set(value)).toThrow('it must be an object');
});

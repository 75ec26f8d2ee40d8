// Packing a configuration and back: nothing is lost, and what routes have in common is there once.
import { serialize } from 'node:v8';
import { expect, it } from 'vitest';
import { packConfig, unpackConfig } from '../../../../core/config/packed-config.ts';
import type { Config } from '../../../../core/config/schema/schema.ts';
import { parseConfig } from '../../../../core/config/validate/parse-config.ts';
import { DOCUMENT_OF_ALL_PARTS } from '../../../../core/config/validate/parser-fingerprint.ts';

function configOf(document: unknown): Config {
  const parsed = parseConfig(document);
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.errors));
  return parsed.config;
}

it.each([
  {},
  DOCUMENT_OF_ALL_PARTS,
  { pools: { constructor: {} }, routes: [{ id: '0', pool: 'constructor' }] },
])('gives back what it was given, also by way of text', (document) => {
  const config = configOf(document);
  expect(unpackConfig(JSON.parse(JSON.stringify(packConfig(config))))).toEqual(config);
});

it('makes long configurations short to store and to copy', () => {
  const routes = Array.from({ length: 1_000 }, (_, i) => ({
    id: `r${i}`,
    match: { hosts: [`h${i}.test`] },
    pool: 'web',
    cache: { enabled: i % 2 === 0 },
  }));
  const config = configOf({ pools: { web: {} }, routes });
  const packed = packConfig(config);
  expect(JSON.stringify(packed).length).toBeLessThan(JSON.stringify(config).length / 3);
  expect(serialize(unpackConfig(packed)).length).toBeLessThan(serialize(config).length / 3);
});

// The key-value adapters share one store: one that went to the shards itself would soon write entries in its own way.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';

const KV = join(import.meta.dirname, '../../../worker/kv');

const foldersWith = (pattern: RegExp) =>
  readdirSync(KV).filter((folder) =>
    readdirSync(join(KV, folder)).some((file) => pattern.test(readFileSync(join(KV, folder, file), 'utf8'))),
  );

it.each([/\.shards\b|\/shards\//, /shardMapOf|kvEntryKey/, /type: '(put|touch|increment|atomic)'/])(
  'only the store has %s',
  (pattern) => expect(foldersWith(pattern)).toEqual(['store']),
);

it('only the HTTP adapter imports zod or hono', () => {
  expect(foldersWith(/from '(zod|@?hono)/)).toEqual(['http']);
});

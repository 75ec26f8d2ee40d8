// Reading wrangler.toml as people and their editors save it.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { unstable_readConfig } from 'wrangler';
import { readWranglerConfig } from '../../../local/bundle/wrangler-config.ts';
import { repository } from '../../../local/support/repository.ts';
import { StartError } from '../../../local/support/start-error.ts';

const folder = mkdtempSync(join(tmpdir(), 'roundel-wrangler-config-'));
afterAll(() => rmSync(folder, { recursive: true }));

const file = join(folder, 'wrangler.toml');
const original = readFileSync(join(repository, 'wrangler.toml'), 'utf8');

function read(content: string | Buffer) {
  writeFileSync(file, content);
  return readWranglerConfig(file);
}

describe('wrangler.toml', () => {
  const inlineBindings = readWranglerConfig().durableObjects.map(
    ({ name, className }) => `  { class_name = "${className}", name = "${name}" },\n`,
  );

  it.each([
    ['CRLF', original.replaceAll('\n', '\r\n')],
    ['a byte-order mark', `\uFEFF${original}`],
    ['single quotes', original.replaceAll('"', "'")],
    ['comments after and between the lines', original.replaceAll('\n', ' # a\n# main = "other.ts"\n')],
    ['indentation, and no spaces around =', original.replaceAll(/^(\w+) = /gm, '\t$1=')],
    [
      'arrays over several lines',
      original.replaceAll(/^(\w+) = \[(.*)\]$/gm, '$1 = [\n  $2,\n  # "off",\n]'),
    ],
    [
      'inline tables',
      `${original.replaceAll(/\[\[?durable_objects\..*\n(.+\n)+/g, '')}
[durable_objects]
bindings = [\n${inlineBindings.join('')}]`,
    ],
  ])('is read as wrangler reads it with %s', (_, text) => {
    expect(text).not.toBe(original);
    const config = read(text);
    expect(config).toEqual(readWranglerConfig());
    const wrangler = unstable_readConfig({ config: file }, { hideWarnings: true });
    expect(config.compatibilityFlags).toEqual(wrangler.compatibility_flags);
    expect(config.durableObjects.map(({ name, className }) => ({ name, class_name: className }))).toEqual(
      wrangler.durable_objects.bindings,
    );
  });

  it('needs neither flags nor bindings', () => {
    expect(read('main = "a.ts"\ncompatibility_date = "2026-01-02"')).toEqual({
      main: 'a.ts',
      compatibilityDate: '2026-01-02',
      compatibilityFlags: [],
      durableObjects: [],
    });
  });

  it.each([
    ['an unclosed string', 'name = "a"\r\n\r\nmain = "a.ts\r\n', 'line 3, column '],
    ['a repeated key', 'main = "a.ts"\nmain = "b.ts"\n', 'line 2, column '],
    [
      'a legacy code page',
      Buffer.from('main = "a.ts"\n# caf\xe9\n', 'latin1'),
      'it is not UTF-8 text at line 2',
    ],
    ['a date in another format', 'main = "a.ts"\ncompatibility_date = "20.10.2026"', 'compatibility_date: '],
    ['a missing field', 'main = "a.ts"\n', 'compatibility_date: '],
    [
      'a misspelled field',
      original.replace('class_name', 'class'),
      'durable_objects.bindings.0.class_name: ',
    ],
  ])('is refused in one line that names the file and the location, with %s', (_, content, cause) => {
    expect(() => read(content)).toThrow(StartError);
    expect(() => read(content)).toThrow(`Cannot read ${file}: ${cause}`);
    expect(() => read(content)).toThrow(/^[^\n]+$/);
  });
});

// Collects the licences of the libraries that are built into the package: most must be in every copy.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from '../../local/support/repository.ts';

/** @param text the paths of the files in a bundle. O(length). */
export function librariesIn(text: string): Set<string> {
  const paths = text.matchAll(/(?:^|[/ "])node_modules\/((?:@[\w.-]+\/)?[\w.-]+)\//gm);
  // Texts for users name this package's own folder.
  return new Set([...paths].map(([, name = '']) => name).filter((name) => name !== 'roundel'));
}

/** Throws if a library names no licence, in its package.json or in a file. */
export function licencesOf(names: ReadonlySet<string>): string {
  return [...names].sort().map(licenceOf).join('\n\n');
}

function licenceOf(name: string): string {
  const folder = join(repository, 'node_modules', name);
  const { version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')) as {
    readonly version: string;
    readonly license?: string;
  };
  const file = readdirSync(folder).find((entry) => /^licen[cs]e/i.test(entry));
  if (!license && !file) throw new Error(`Cannot pack ${name}: it names no licence`);
  const text = file ? readFileSync(join(folder, file), 'utf8').trim() : '';
  return `\n${name} ${version}${license ? `, ${license}` : ''}\n\n${text}`;
}

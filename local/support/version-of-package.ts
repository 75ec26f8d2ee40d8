// Reads the product's version from package.json, its only source.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from './repository.ts';

export function versionOfPackage(): string {
  return (JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8')) as { version: string }).version;
}

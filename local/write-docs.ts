// `npm run docs`: writes the tables that are made from the configuration's schema and from the event catalogue.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { configJsonSchema } from '../core/config/schema/schema.ts';
import { withFieldTables } from './bundle/configuration-page.ts';
import { withEventTable } from './bundle/events-page.ts';
import { repository } from './support/repository.ts';

function rewrite(name: string, update: (page: string) => string): void {
  const path = join(repository, name);
  writeFileSync(path, update(readFileSync(path, 'utf8')));
  console.error(`${name} is up to date.`);
}

rewrite('docs/reference/configuration.md', (page) => withFieldTables(page, configJsonSchema()));
rewrite('docs/reference/api.md', withEventTable);

// `npm run docs`: writes the part of docs/configuration.md that is made from the configuration's schema.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { configJsonSchema } from '../core/config/schema/schema.ts';
import { withFieldTables } from './bundle/configuration-page.ts';
import { repository } from './support/repository.ts';

const path = join(repository, 'docs/configuration.md');
writeFileSync(path, withFieldTables(readFileSync(path, 'utf8'), configJsonSchema()));
console.error(`${path} is as core/config says.`);

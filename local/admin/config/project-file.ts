// Tells whether `config put` sends the content of a project's own roundel.json. A Worker on Cloudflare cannot read that
// file, and only such a put may be undone by deploying the file as it was before.
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { PROJECT_FILE } from '../../start/config/config-bytes.ts';
import { callersFolder } from '../../support/repository.ts';

const WRANGLER_FILES = ['wrangler.toml', 'wrangler.json', 'wrangler.jsonc'];

/** The project is the working directory, or the folder of `file`. */
export function isProjectContent(file: string, content: Uint8Array): boolean {
  return [callersFolder(), dirname(resolve(callersFolder(), file))].some((folder) => {
    const has = (name: string) => existsSync(join(folder, name));
    return (
      WRANGLER_FILES.some(has) &&
      has(PROJECT_FILE) &&
      readFileSync(join(folder, PROJECT_FILE)).equals(content)
    );
  });
}

// The build command of wrangler.toml, which runs in the folder of the project. It builds the dashboard, and then links
// the Worker's sources into the module that `main` names.
import './build-page.ts';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { parse } from 'smol-toml';
import { linkWorker } from './bundle/link-worker.ts';
import { LINKED_WORKER, sourceOfLinked } from './bundle/linked-entries.ts';

// wrangler does not tell its build command of an entry point on the command line, so buildBundle does.
const main = process.env.ROUNDEL_BUILD_MAIN ?? LINKED_WORKER;
const source = sourceOfLinked(main);
if (source !== undefined) {
  // The decoder drops a byte order mark, as wrangler does.
  const { alias = {} } = parse(new TextDecoder().decode(readFileSync('wrangler.toml')));
  const code = await linkWorker({
    project: process.cwd(),
    entry: source,
    outfile: resolve(main),
    alias: alias as Record<string, string>,
  });
  mkdirSync(dirname(main), { recursive: true });
  // Several bundles may be made at once: none must read half a file.
  const unfinished = `${main}.${process.pid}`;
  writeFileSync(unfinished, code);
  renameSync(unfinished, main);
}

// Bundles dashboard/ into one module for the Worker's bundle. This runs before each bundle, in the folder of the
// project, whose wrangler.toml substitutes the module for worker/control-plane/page-files.ts.
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { gzipSync } from 'node:zlib';
import { build } from 'esbuild';
import { repository } from './support/repository.ts';

const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
};

const { outputFiles } = await build({
  absWorkingDir: join(repository, 'dashboard'),
  entryPoints: ['main.tsx', 'main.css'],
  outdir: 'page',
  write: false,
  bundle: true,
  minify: true,
  format: 'esm',
  target: ['es2023'],
  jsx: 'automatic',
  jsxImportSource: 'preact',
  logLevel: 'warning',
});
const files = [
  fileOf('', readFileSync(join(repository, 'dashboard/index.html'), 'utf8'), '.html'),
  ...outputFiles.map(({ path, text }) =>
    fileOf(`page/${basename(path)}`, text, path.slice(path.lastIndexOf('.'))),
  ),
];

const folder = resolve('.roundel/page');
mkdirSync(folder, { recursive: true });
// Several bundles may be made at once: none must read half a file.
const unfinished = join(folder, `files.${process.pid}.js`);
writeFileSync(unfinished, `export const PAGE_FILES = ${JSON.stringify(Object.fromEntries(files))};\n`);
renameSync(unfinished, join(folder, 'files.js'));

function fileOf(
  name: string,
  text: string,
  extension: string,
): [name: string, file: { type: string; gzipBase64: string; etag: string }] {
  const type = TYPES[extension];
  if (type === undefined) throw new Error(`Cannot serve ${name}: no content type is known for ${extension}`);
  const etag = `"${createHash('sha256').update(text).digest('base64url').slice(0, 22)}"`;
  return [name, { type, gzipBase64: gzipSync(text).toString('base64'), etag }];
}

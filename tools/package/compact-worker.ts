// Minifies the Worker for the package, which is too small for a source map. Only local variables are renamed, so stack
// traces still name top-level functions, classes and methods. esbuild's `keepNames` would cost CPU time for each
// closure.
import { type TransformOptions, transform } from 'esbuild';

/** esbuild renames nothing that a direct `eval` can see: here the class's private members and the top level. */
const KEEP_NAMES = 'static{eval("")}';
const CLASS_START = /^[^\n"'`/*]*\bclass\b[\w$. ]*\{$/gm;

/** `code`: as wrangler prints it without minifying. */
export async function compactWorker(code: string, options: TransformOptions): Promise<string> {
  const marked = code.replaceAll(CLASS_START, `$&${KEEP_NAMES}`);
  const minified = await transform(marked, { ...options, minifyIdentifiers: true, logLevel: 'error' });
  const compact = minified.code.replaceAll(/static\s*\{\s*eval\(\s*""\s*\)\s*\}/g, '');
  if (/\beval\(\s*""/.test(compact))
    throw new Error('Cannot minify the Worker: esbuild has rewritten a marker');
  return compact;
}

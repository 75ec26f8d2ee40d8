// Counts what a bundle does at its start, which unlike a time is the same on any machine: function calls, by the
// source file of the function.
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

export interface StartWork {
  readonly calls: number;
  /** By source file, relative to the repository, most calls first. Code that the bundler added is listed under "". */
  readonly callsBySource: ReadonlyMap<string, number>;
}

interface Called {
  readonly at: number;
  readonly calls: number;
}

/** `file` is a module that wrangler has built without minifying. Starts a Node process. */
export function startWork(file: string): StartWork {
  const program = fileURLToPath(new URL('list-calls.ts', import.meta.url));
  const output = execFileSync(process.execPath, [program, file], { encoding: 'utf8', maxBuffer: 2 ** 26 });
  const sources = sourcesIn(readFileSync(file, 'utf8'));
  const bySource = new Map<string, number>();
  let calls = 0;
  for (const called of JSON.parse(output) as Called[]) {
    const source = sources.findLast(({ at }) => at <= called.at)?.path ?? '';
    bySource.set(source, (bySource.get(source) ?? 0) + called.calls);
    calls += called.calls;
  }
  return { calls, callsBySource: new Map([...bySource].sort((a, b) => b[1] - a[1])) };
}

/** The bundler writes the name of each source file above the code from it. */
export function sourcesIn(bundle: string): { readonly at: number; readonly path: string }[] {
  return [...bundle.matchAll(/^\/\/ ((?:[\w@.-]+\/)+[\w@.-]+\.\w+)$/gm)].map((match) => ({
    at: match.index,
    path: match[1] ?? '',
  }));
}

// Makes the scripts that several processes need beside the Worker, each in one piece.
import { buildSync } from 'esbuild';
import { repository } from '../support/repository.ts';

export interface ProcessScripts {
  /** The Worker that calls objects for other processes. */
  readonly door: string;
  /** The bindings of those. */
  readonly elsewhere: string;
}

export function buildScripts(): ProcessScripts {
  const { outputFiles } = buildSync({
    absWorkingDir: repository,
    entryPoints: ['worker/processes/objects-door.ts', 'worker/processes/objects-elsewhere.ts'],
    outdir: '.',
    bundle: true,
    format: 'esm',
    target: 'es2024',
    external: ['cloudflare:*'],
    write: false,
    logLevel: 'silent',
  });
  const [door = '', elsewhere = ''] = outputFiles.map(({ text }) => text);
  return { door, elsewhere };
}

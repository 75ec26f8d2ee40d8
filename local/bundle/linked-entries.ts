// The entry points that local/build-worker.ts generates for wrangler, relative to the project.

export const LINKED_WORKER = '.roundel/worker/index.js';
export const LINKED_LIBRARY = '.roundel/worker/library.js';

const SOURCES = new Map([
  [LINKED_WORKER, 'worker/index.ts'],
  [LINKED_LIBRARY, 'worker/library.ts'],
]);

/** Undefined for any other entry point, which wrangler bundles directly. */
export const sourceOfLinked = (main: string): string | undefined => SOURCES.get(main);

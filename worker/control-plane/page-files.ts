// A placeholder for the dashboard's files. The bundle replaces this module with the one that local/build-page.ts
// generates (wrangler.toml, "alias"); tests of single modules need no files.

export interface PageFile {
  /** Content-Type. */
  readonly type: string;
  /** Every isolate scans this literal at its start. Plain text is twice as long, and full of escapes. */
  readonly gzipBase64: string;
  readonly etag: string;
}

/** By their address below the control plane's prefix: "" is the page, "page/main.js" its script. */
export const PAGE_FILES: Readonly<Record<string, PageFile>> = {};

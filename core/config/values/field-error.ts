// A validation error in one field of a document, and conversion of field paths to and from text.

export interface FieldError {
  /** `pools.web.backends[1].weight`; empty for the document itself. */
  readonly path: string;
  readonly message: string;
  /** Only if a string stands where a number belongs. */
  readonly expected?: 'number' | undefined;
}

/** Turns `['pools', 'web', 'backends', 1]` into `pools.web.backends[1]`. Unusual names are quoted in brackets. */
export function formatPath(parts: readonly PropertyKey[]): string {
  let path = '';
  for (const part of parts) {
    if (typeof part === 'number') path += `[${part}]`;
    else if (/^[A-Za-z0-9_-]+$/.test(String(part))) path += path === '' ? String(part) : `.${String(part)}`;
    else path += `[${JSON.stringify(String(part))}]`;
  }
  return path;
}

/** The inverse of `formatPath`. */
export function parsePath(path: string): PropertyKey[] {
  return [...path.matchAll(/\[(\d+|"(?:\\.|[^"\\])*")\]|[\w-]+/gs)].map(([name, bracketed]) =>
    bracketed === undefined ? name : JSON.parse(bracketed),
  );
}

// Parses the request headers that the user types into the Explain form, one "Name: value" per line.

export interface ParsedHeaders {
  readonly fields: Readonly<Record<string, string>>;
  /** Empty when every line is a field. */
  readonly problem: string;
}

/** The same field twice is joined, as on the wire. */
export function parseHeaders(text: string): ParsedHeaders {
  const fields = new Map<string, string>();
  for (const [index, line] of text.split('\n').entries()) {
    if (line.trim() === '') continue;
    const colon = line.indexOf(':');
    if (colon < 1) return { fields: {}, problem: `Line ${index + 1} of the headers must be “Name: value”.` };
    const name = line.slice(0, colon).trim().toLowerCase();
    const value = line.slice(colon + 1).trim();
    const before = fields.get(name);
    fields.set(name, before === undefined ? value : `${before}, ${value}`);
  }
  return { fields: Object.fromEntries(fields), problem: '' };
}

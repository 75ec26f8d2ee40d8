// Helpers for the raw header lines of a message, which keep their order and the case of their names.
import type { IncomingMessage } from 'node:http';

export type FieldLine = readonly [name: string, value: string];

export function linesOf({ rawHeaders }: IncomingMessage): FieldLine[] {
  const lines: FieldLine[] = [];
  for (let i = 0; i + 1 < rawHeaders.length; i += 2)
    lines.push([rawHeaders[i] ?? '', rawHeaders[i + 1] ?? '']);
  return lines;
}

/** All values of a field, joined as one line would have them. `name` is in lower case. */
export function fieldValue(lines: readonly FieldLine[], name: string): string | undefined {
  const values = lines.flatMap(([other, value]) => (other.toLowerCase() === name ? [value] : []));
  return values.length > 0 ? values.join(', ') : undefined;
}

/** `names` are in lower case. */
export function without(lines: readonly FieldLine[], names: readonly string[]): FieldLine[] {
  return lines.filter(([name]) => !names.includes(name.toLowerCase()));
}

/** Replaces each field with a single line, or removes it if the value is null. */
export function edited(
  lines: readonly FieldLine[],
  changes: Readonly<Record<string, string | null>>,
): FieldLine[] {
  const added = Object.entries(changes).flatMap(([name, value]) =>
    value === null ? [] : [[name, value] as const],
  );
  const names = Object.keys(changes).map((name) => name.toLowerCase());
  return [...without(lines, names), ...added];
}

const CONNECTION_FIELDS = ['connection', 'keep-alive', 'proxy-connection', 'te', 'upgrade'];

/** Removes hop-by-hop headers (RFC 9110, section 7.6.1), except Transfer-Encoding, which frames the body. */
export function endToEnd(lines: readonly FieldLine[]): FieldLine[] {
  const named = (fieldValue(lines, 'connection') ?? '').toLowerCase().split(/[\s,]+/);
  return without(lines, [...CONNECTION_FIELDS, ...named.filter((name) => name !== 'transfer-encoding')]);
}

// Formats JSON for the dashboard: two spaces of indentation, short lists of primitives on one line, and invisible
// characters escaped.

const WIDTH = 80;

/** Escaped, these characters mean the same, and cannot reverse the direction of a line in the editor. */
const INVISIBLE = /[\p{Cf}\u2028\u2029]/gu;

const escaped = (character: string) =>
  Array.from(
    { length: character.length },
    (_, at) => `\\u${character.charCodeAt(at).toString(16).padStart(4, '0')}`,
  ).join('');

/** As JSON.stringify writes it, with every character visible. */
export const plainJson = (value: unknown): string =>
  (JSON.stringify(value) ?? '').replaceAll(INVISIBLE, escaped);

export function jsonText(value: unknown, indent = ''): string {
  const inner = `${indent}  `;
  if (Array.isArray(value)) {
    const line = `[${value.map(plainJson).join(', ')}]`;
    if (value.every(isPlain) && line.length <= WIDTH) return line;
    return `[\n${value.map((item) => inner + jsonText(item, inner)).join(',\n')}\n${indent}]`;
  }
  if (isPlain(value)) return plainJson(value);
  const lines = Object.entries(value as object).map(
    ([name, child]) => `${inner}${plainJson(name)}: ${jsonText(child, inner)}`,
  );
  return lines.length === 0 ? '{}' : `{\n${lines.join(',\n')}\n${indent}}`;
}

const isPlain = (value: unknown) => typeof value !== 'object' || value === null;

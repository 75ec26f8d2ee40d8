// Fits the text of a report into a terminal.

export const COLUMNS = 100;

/** Breaks a text at spaces into lines of at most `characters`. A longer word stays whole. */
export function linesOf(text: string, characters: number): string[] {
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const last = lines.at(-1);
    if (last !== undefined && last.length + 1 + word.length <= characters)
      lines[lines.length - 1] = `${last} ${word}`;
    else lines.push(word);
  }
  return lines;
}

/** Joins paragraphs and tables, and wraps the paragraphs. */
export function reportText(parts: readonly string[]): string {
  return parts
    .flatMap((part) => part.split('\n'))
    .flatMap((line) => (/^[┌├│└]/.test(line) ? line : linesOf(line, COLUMNS)))
    .join('\n');
}

export const cut = (text: string, characters: number): string =>
  text.length > characters ? `${text.slice(0, characters - 1)}…` : text;

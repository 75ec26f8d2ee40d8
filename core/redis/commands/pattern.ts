// The patterns of SCAN and KEYS: "*", "?", "[a-c]", "[^x]", and "\" before a character that stands for itself.

export type Matches = (text: string) => boolean;

/** Takes one character; null = any number of characters. */
type Piece = ((char: string) => boolean) | null;

/** O(text × pattern) at worst. */
export function compilePattern(pattern: string): Matches {
  const pieces = piecesOf(pattern);
  return (text) => {
    let [at, piece] = [0, 0];
    /** Where to go on if what follows the last "*" does not match: it takes one character more. */
    let again: { at: number; readonly piece: number } | null = null;
    while (at < text.length) {
      const takes = pieces[piece];
      if (takes === null) again = { at, piece: ++piece };
      else if (takes?.(text[at] ?? '')) {
        at++;
        piece++;
      } else if (again === null) return false;
      else [at, piece] = [++again.at, again.piece];
    }
    while (pieces[piece] === null) piece++;
    return piece === pieces.length;
  };
}

/** What every match begins with. */
export function fixedStart(pattern: string): string {
  return /^[^*?[\\]*/.exec(pattern)?.[0] ?? '';
}

function piecesOf(pattern: string): Piece[] {
  const pieces: Piece[] = [];
  for (let at = 0; at < pattern.length; at++) {
    const char = pattern[at] ?? '';
    if (char === '*') {
      if (pieces.at(-1) !== null) pieces.push(null);
    } else if (char === '?') pieces.push(() => true);
    else if (char === '[') {
      const read = classAt(pattern, at + 1);
      pieces.push(read.takes);
      at = read.end;
    } else {
      const wanted = char === '\\' && at + 1 < pattern.length ? (pattern[++at] ?? '') : char;
      pieces.push((one) => one === wanted);
    }
  }
  return pieces;
}

/** `end`: the closing bracket, or the last character where there is none. */
function classAt(pattern: string, start: number): { readonly takes: Matches; readonly end: number } {
  const isInverted = pattern[start] === '^';
  const ranges: (readonly [from: string, to: string])[] = [];
  let at = isInverted ? start + 1 : start;
  for (; at < pattern.length && pattern[at] !== ']'; at++) {
    if (pattern[at] === '\\' && at + 1 < pattern.length) at++;
    const from = pattern[at] ?? '';
    if (pattern[at + 1] === '-' && at + 2 < pattern.length) {
      at += 2;
      const to = pattern[at] ?? '';
      ranges.push(from < to ? [from, to] : [to, from]);
    } else ranges.push([from, from]);
  }
  const takes: Matches = (char) => ranges.some(([from, to]) => from <= char && char <= to) !== isInverted;
  return { takes, end: Math.min(at, pattern.length - 1) };
}

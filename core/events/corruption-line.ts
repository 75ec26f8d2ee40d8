// Formats and parses the output line by which a Durable Object tells the self-hosted supervisor process that its SQLite
// database is corrupt. It cannot be an event, because the object that stores events may be the damaged one. The line
// contains a key, so that users' text in other output cannot pass for a report.

/** Matches the errors by which SQLite reports a damaged file. */
export const CORRUPTION = /\bSQLITE_(CORRUPT|NOTADB)/;

export interface Corruption {
  readonly className: string;
  readonly id: string;
}

export const corruptionLine = ({ className, id }: Corruption, key: string): string =>
  `corrupt ${key} ${className} ${id}`;

/** Recognizes the line whatever its key. */
export const isCorruptionLine = (line: string): boolean => line.startsWith('corrupt ');

export function readCorruptionLine(line: string, key: string): Corruption | null {
  if (!line.startsWith(`corrupt ${key} `)) return null;
  const [, , className = '', id = ''] = line.split(' ');
  return { className, id };
}

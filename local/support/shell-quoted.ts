// Quotes a string as one shell argument, for commands that the CLI prints for the user to paste.

export const shellQuoted = (text: string): string =>
  /^[\w./:@-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;

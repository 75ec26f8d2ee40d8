// Quotes a string for workerd's configuration file, which is in Cap'n Proto's text format.

/** Cap'n Proto takes the escapes that JSON makes for quotes, backslashes and line ends. */
export const text = (value: string): string => JSON.stringify(value);

// Text in the configuration of workerd.

/** Cap'n Proto takes the escapes that JSON makes for quotes, backslashes and line ends. */
export const text = (value: string): string => JSON.stringify(value);

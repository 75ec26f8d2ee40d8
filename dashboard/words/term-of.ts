// Looks up the dashboard's words for a code of the admin API.

/** The API types most codes as strings, and a newer edge may send new ones. Such a code is shown as it is. */
export const termOf = (terms: Readonly<Record<string, string>>, code: string): string =>
  (Object.hasOwn(terms, code) ? terms[code] : undefined) ?? code;

// HTTP headers ("fields" in RFC 9110) as a plain list of names and values, with functions to read them. This is the
// form in which core/ reads, stores and passes on headers.

/** Lines in the order received, with names in lower case. Repeated lines are kept separate. */
export type Fields = readonly (readonly [name: string, value: string])[];

/** All values of a header joined by ", " (RFC 9110 §5.3), or undefined if it is absent. O(n). */
export function fieldValue(fields: Fields, name: string): string | undefined {
  let joined: string | undefined;
  for (const [fieldName, value] of fields) {
    if (fieldName === name) joined = joined === undefined ? value : `${joined}, ${value}`;
  }
  return joined;
}

/** The lines of one header, in order. O(n). */
export function fieldLines(fields: Fields, name: string): string[] {
  const lines: string[] = [];
  for (const [fieldName, value] of fields) if (fieldName === name) lines.push(value);
  return lines;
}

/** The lines of every header, for callers that would otherwise call `fieldLines` for each name. O(n). */
export function linesByName(fields: Fields): ReadonlyMap<string, readonly string[]> {
  const byName = new Map<string, string[]>();
  for (const [name, value] of fields) {
    const lines = byName.get(name);
    if (lines === undefined) byName.set(name, [value]);
    else lines.push(value);
  }
  return byName;
}

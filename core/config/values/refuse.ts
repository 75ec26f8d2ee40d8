// The callback by which validation reports errors and warnings, and the rules that several parts of the document share.
import { isJsonObject } from './json.ts';

export type Path = readonly PropertyKey[];
export type ReportIssue = (path: Path, message: string) => void;

const LISTED_TWICE = 'must be listed once: names are case-insensitive';

/** Refuses a name that a list has twice, in whatever case. */
export function refuseRepeatedNames(names: unknown, path: Path, refuse: ReportIssue): void {
  if (!Array.isArray(names)) return;
  const seen = new Set<string>();
  names.forEach((name: unknown, index) => {
    if (typeof name !== 'string') return;
    if (seen.has(name.toLowerCase())) refuse([...path, index], LISTED_TWICE);
    seen.add(name.toLowerCase());
  });
}

/** Refuses two spellings of one header name, since the order of the keys would decide between them. */
export function refuseRepeatedHeaders(headers: unknown, path: Path, refuse: ReportIssue): void {
  if (!isJsonObject(headers)) return;
  const seen = new Set<string>();
  for (const name of Object.keys(headers)) {
    if (seen.has(name.toLowerCase())) refuse([...path, name], LISTED_TWICE);
    seen.add(name.toLowerCase());
  }
}

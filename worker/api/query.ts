// Reads the query of a call. Unknown parameters are ignored, since clients add cache busters and tracing ids. Near misses
// of real ones are refused: ignoring `dry_run` would carry out the change.
import type { z } from '@hono/zod-openapi';
import { formatPath } from '../../core/config/schema/field-error.ts';
import { fieldErrorsOf, IN_PLAIN_WORDS } from '../../core/config/validate/schema-errors.ts';
import { invalid } from './problem.ts';

export type QuerySchema<Query> = z.ZodType<Query> & { readonly shape: object };

/** Throws 422 that names every bad parameter. `unsupported`: parameters of other calls that must not be ignored here. */
export function readQuery<Query>(
  schema: QuerySchema<Query>,
  url: string,
  unsupported: readonly string[] = [],
): Query {
  const values: Record<string, string> = {};
  const refused = new Map<string, string>();
  for (const encoded of /\?([^#]*)/.exec(url)?.[1]?.split('&') ?? []) {
    const [[name, value] = ['', '']] = new URLSearchParams(encoded);
    if (!Object.hasOwn(schema.shape, name)) {
      const problem = problemOfUnknown(name, Object.keys(schema.shape), unsupported);
      if (problem !== null) refused.set(name, problem);
      continue;
    }
    // URLSearchParams replaces bytes that are not UTF-8, which would make two different values equal.
    if (!isUtf8(encoded)) throw invalid([{ path: '', message: 'The query must be percent-encoded UTF-8' }]);
    if (Object.hasOwn(values, name)) refused.set(name, 'given more than once');
    values[name] = value;
  }
  const parsed = schema.safeParse(values, IN_PLAIN_WORDS);
  if (parsed.success && refused.size === 0) return parsed.data;
  throw invalid([
    ...(parsed.error?.issues ?? []).flatMap((issue) => fieldErrorsOf(issue)),
    ...[...refused].map(([name, message]) => ({ path: formatPath([name]), message })),
  ]);
}

function problemOfUnknown(
  name: string,
  known: readonly string[],
  unsupported: readonly string[],
): string | null {
  const given = normalize(name);
  const isSame = (real: string) => normalize(real) === given;
  const meant = known.find(isSame) ?? known.find((real) => isNearMiss(given, normalize(real)));
  if (meant !== undefined) return `unknown parameter: did you mean "${meant}"?`;
  return unsupported.some(isSame) ? 'is not supported by this call' : null;
}

const normalize = (name: string): string => name.toLowerCase().replace(/[^a-z0-9]/g, '');

/** An abbreviation, or one letter added, dropped, replaced or swapped with the next. */
function isNearMiss(given: string, real: string): boolean {
  if (given.length >= 3 && real.startsWith(given)) return true;
  let at = 0;
  while (at < real.length && given[at] === real[at]) at++;
  const restMatches = (inGiven: number, inReal: number) =>
    given.slice(at + inGiven) === real.slice(at + inReal);
  if (given[at] === real[at + 1] && given[at + 1] === real[at] && restMatches(2, 2)) return true;
  // A short word with another first letter is another word: "batch" and "watch", "rtl" and "ttl".
  if (at === 0 && real.length < 6) return false;
  return restMatches(1, 0) || restMatches(0, 1) || restMatches(1, 1);
}

/** A "%" without two hex digits stands for itself, as in URLSearchParams. */
function isUtf8(query: string): boolean {
  try {
    decodeURIComponent(query.replaceAll(/%(?![0-9A-Fa-f]{2})/g, '%25'));
    return true;
  } catch {
    return false;
  }
}

// Other servers take the URL of an auth service or a mirror in the rule itself. The nearest field for a URL is a backend
// of the application's pool, and following that hint would send the site to the service.
import { type FieldError, parsePath } from '../values/field-error.ts';
import { isJsonObject } from '../values/json.ts';
import { valueAt } from './schema-shapes.ts';

const EXAMPLES = new Map<PropertyKey | undefined, string>([
  ['forwardAuth', '"forwardAuth": { "pool": "auth", "path": "/verify" }'],
  ['mirror', '"mirror": { "pool": "shadow" }'],
]);

const isUrl = (value: unknown): boolean => typeof value === 'string' && /^https?:\/\//i.test(value);

/** Undefined unless the error is about such a URL, or about the `pool` whose place it takes. */
export function ownPoolAdvice(error: FieldError, document: unknown): string | undefined {
  const path = parsePath(error.path);
  const rulePath = path.slice(0, path[0] === 'routes' ? 3 : 2);
  const example = path[0] === 'pools' ? undefined : EXAMPLES.get(rulePath.at(-1));
  if (example === undefined) return undefined;
  const rule = valueAt(document, rulePath);
  const replacesPool = path.at(-1) === 'pool' && isJsonObject(rule) && Object.values(rule).some(isUrl);
  if (!replacesPool && !isUrl(valueAt(document, path))) return undefined;
  return `; make the URL a backend of a new pool, and name that pool: ${example}`;
}

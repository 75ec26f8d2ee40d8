// Extracts and decodes the path parameters of an admin API request. "%2F" stays inside its segment. Text that is not
// percent-encoded UTF-8 is rejected, not taken literally.
import type { FieldError } from '../../core/config/values/field-error.ts';
import { invalid } from './problem.ts';

/** Both are split at "/". A placeholder matches any segment that is not empty. */
export function matchesTemplate(template: readonly string[], segments: readonly string[]): boolean {
  return (
    template.length === segments.length &&
    template.every((part, i) => (part[0] === '{' ? segments[i] !== '' : part === segments[i]))
  );
}

/** `template`: "/v1/pools/{pool}"; `rawPath` must match it. Throws 422 that names each bad segment. */
export function pathValues(template: string, rawPath: string): Record<string, string> {
  const segments = rawPath.split('/');
  const values: Record<string, string> = {};
  const errors: FieldError[] = [];
  for (const [i, name] of namesIn(template)) {
    try {
      values[name] = decodeURIComponent(segments[i] ?? '');
    } catch {
      errors.push({ path: name, message: 'must be percent-encoded UTF-8' });
    }
  }
  if (errors.length > 0) throw invalid(errors);
  return values;
}

const names = new Map<string, readonly [position: number, name: string][]>();

/** Returns the placeholders of a template. The cache needs no limit, because there are few templates. */
function namesIn(template: string): readonly [position: number, name: string][] {
  let known = names.get(template);
  if (known === undefined) {
    known = template.split('/').flatMap((part, i): [number, string][] => {
      const name = /^\{(\w+)\}$/.exec(part)?.[1];
      return name === undefined ? [] : [[i, name]];
    });
    names.set(template, known);
  }
  return known;
}

// Finds references to secrets that the Worker cannot use.
import { type UnusableSecret, unusableSecrets } from '../credential-fields.ts';
import { pathAsWritten } from '../route-defaults.ts';
import type { Config } from '../schema/schema.ts';
import { type FieldError, formatPath } from '../values/field-error.ts';
import { SECRET_ADVICE } from '../values/resolve-secret.ts';

/** A longer list would not help the reader. */
const LISTED_MAX = 50;

/**
 * A reference that already fails in the configuration in use is only a warning. Otherwise a deleted secret would block every
 * other change, such as draining a backend. `env`: the Worker's bindings.
 */
export function checkSecrets(
  { config, document }: { readonly config: Config; readonly document: unknown },
  inUse: Config,
  env: object,
): { readonly errors: FieldError[]; readonly warnings: FieldError[] } {
  const keyOf = ({ path, subject, problem }: UnusableSecret) => JSON.stringify([path[0], subject, problem]);
  const known = new Set(unusableSecrets(inUse, env).map(keyOf));
  const errors = new Map<string, FieldError>();
  const warnings = new Map<string, FieldError>();
  for (const unusable of unusableSecrets(config, env)) {
    const path = formatPath(pathAsWritten(document, unusable.path));
    const list = known.has(keyOf(unusable)) ? warnings : errors;
    if (list.size < LISTED_MAX) list.set(path, { path, message: `${unusable.problem}: ${SECRET_ADVICE}` });
  }
  return { errors: [...errors.values()], warnings: [...warnings.values()] };
}

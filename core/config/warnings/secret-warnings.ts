// Warns about variables that were probably meant as references to secrets.
import { credentialFieldsOf } from '../credential-fields.ts';
import type { Config } from '../schema/schema.ts';
import type { ReportIssue } from '../values/refuse.ts';
import { secretVariableWarning, variableIn } from './name-warnings.ts';

export function warnAboutSecretVariables(config: Config, warn: ReportIssue): void {
  for (const { path, value, kind } of credentialFieldsOf(config)) {
    // A header that is sent with something like `${host}` gets the warning about placeholders.
    if (typeof value !== 'string' || (kind === 'header' && path[2] !== 'match' && variableIn(value)))
      continue;
    const warning = secretVariableWarning(value);
    if (warning !== null) warn(path, warning);
  }
}

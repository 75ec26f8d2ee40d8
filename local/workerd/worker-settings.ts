// Collects and validates the ROUNDEL_* environment variables that a self-hosted Worker gets. Trailing whitespace is
// trimmed, except from signing secrets, because values read from files often end with a newline. A token that HTTP
// cannot carry fails the start, since otherwise every call would be refused without a reason.
import { StartError } from '../support/start-error.ts';

/** RFC 6750 §2.1 allows less still; the Worker takes any visible ASCII. */
const INVALID_TOKEN_CHARACTER = /[^\x21-\x7e]/;

/** Throws a StartError for a token that cannot be sent, or a jurisdiction. Settings without a value are left out. */
export function workerSettings(
  environment: Readonly<Record<string, string | undefined>>,
): Record<string, string> {
  const settings: Record<string, string> = {};
  for (const [name, given = ''] of Object.entries(environment)) {
    if (!/^ROUNDEL_[A-Z0-9_]+$/.test(name)) continue;
    // A signing secret is not trimmed: a changed byte would invalidate its signatures.
    const value = name.endsWith('_SECRET') ? given : given.trimEnd();
    if (name.endsWith('_TOKEN')) checkToken(value, name);
    if (value !== '') settings[name] = value;
  }
  if (settings.ROUNDEL_JURISDICTION !== undefined) {
    throw new StartError(
      'Cannot use ROUNDEL_JURISDICTION: only Cloudflare has jurisdictions, and all data stays in the state directory; unset it',
    );
  }
  return settings;
}

/** @param where what holds the token, for the message */
export function checkToken(token: string, where: string): string {
  const unfit = INVALID_TOKEN_CHARACTER.exec(token)?.[0];
  if (unfit === undefined) return token;
  const what = /\s/.test(unfit) ? 'a space or line break' : `"${unfit}"`;
  throw new StartError(
    `Cannot use the token in ${where}: HTTP cannot carry ${what} in it; choose one of letters, digits, "-" and "_"`,
  );
}

// Parses and validates the password hashes of a route's `basicAuth`: salted PBKDF2 with SHA-256, in the format of
// Python's passlib. It does not verify passwords.

export interface PasswordHash {
  readonly iterations: number;
  /** Base64 without padding. */
  readonly salt: string;
  readonly hash: string;
}

/** Cloudflare Workers refuse more PBKDF2 iterations. */
export const ITERATIONS_MAX = 100_000;
const ITERATIONS_MIN = 10_000;

export function parsePasswordHash(text: string): PasswordHash | null {
  const parts = /^\$pbkdf2-sha256\$(\d{1,9})\$([A-Za-z0-9+./]{11,86})\$([A-Za-z0-9+./]{43})$/.exec(text);
  if (parts === null) return null;
  const [, iterations = '', salt = '', hash = ''] = parts;
  // passlib writes "." for "+".
  return { iterations: Number(iterations), salt: salt.replaceAll('.', '+'), hash: hash.replaceAll('.', '+') };
}

export function passwordHashProblem(text: string): string | null {
  const parsed = parsePasswordHash(text);
  if (parsed === null)
    return 'must be a hash that `roundel hash-password` prints: $pbkdf2-sha256$ROUNDS$SALT$HASH';
  const { iterations } = parsed;
  if (iterations > ITERATIONS_MAX)
    return `must have at most ${ITERATIONS_MAX} rounds: that is the limit of Workers`;
  return iterations < ITERATIONS_MIN ? `must have at least ${ITERATIONS_MIN} rounds` : null;
}

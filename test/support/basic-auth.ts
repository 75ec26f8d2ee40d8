// Credentials for tests of `basicAuth`.
import { pbkdf2Sync } from 'node:crypto';

const SALT = Buffer.from('sixteen bytes...');
const base64 = (bytes: Buffer): string => bytes.toString('base64').replace(/=+$/, '');

export const passwordHash = (password: string, rounds = 10_000): string =>
  `$pbkdf2-sha256$${rounds}$${base64(SALT)}$${base64(pbkdf2Sync(password, SALT, rounds, 32, 'sha256'))}`;

/** The Authorization header for "name:password". */
export const basic = (credentials: string): string => `Basic ${Buffer.from(credentials).toString('base64')}`;

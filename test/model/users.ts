// The users of every generated site, and the proxies that they may come through.
import { pbkdf2Sync } from 'node:crypto';
import type { User } from './types.ts';

export const USERS = [
  { name: 'user1', address: '192.0.2.1', network: '192.0.2.0/24' },
  { name: 'user2', address: '192.0.2.2', network: '192.0.2.0/24' },
  { name: 'user3', address: '2001:db8::3', network: '2001:db8::/32' },
  { name: 'user4', address: '203.0.113.4', network: '203.0.113.0/24' },
] as const satisfies User[];

export const LOCAL_PROXY = '127.0.0.1';
export const REMOTE_PROXY = '198.51.100.1';

const passwordOf = (name: string) => `password of ${name}`;
export const basicAuthOf = (name: string, password = passwordOf(name)) =>
  `Basic ${btoa(`${name}:${password}`)}`;

function hashOf(name: string): string {
  const salt = Buffer.from('sixteen bytes...');
  const parts = [salt, pbkdf2Sync(passwordOf(name), salt, 10_000, 32, 'sha256')];
  return `$pbkdf2-sha256$10000$${parts.map((bytes) => bytes.toString('base64').replaceAll('=', '')).join('$')}`;
}

/** Password hashes by name. `user4` has no account. */
export const ACCOUNTS = { user1: hashOf('user1'), user2: hashOf('user2'), user3: hashOf('user3') };

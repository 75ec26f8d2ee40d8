// `roundel hash-password`: reads a password and prints its hash, as `basicAuth.users` of a route wants it.
import { pbkdf2Sync, randomBytes } from 'node:crypto';
import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import { Command } from 'commander';
import { ITERATIONS_MAX } from '../core/config/values/password-hash.ts';

const SALT_BYTES = 16;
const HASH_BYTES = 32;

function hashOf(password: string): string {
  const salt = randomBytes(SALT_BYTES);
  const hash = pbkdf2Sync(password, salt, ITERATIONS_MAX, HASH_BYTES, 'sha256');
  return ['', 'pbkdf2-sha256', ITERATIONS_MAX, unpadded(salt), unpadded(hash)].join('$');
}

const unpadded = (bytes: Buffer): string => bytes.toString('base64').replace(/=+$/, '');

/** The first line. A terminal does not show what is typed. */
async function readPassword(): Promise<string> {
  const { stdin, stderr } = process;
  const silent = new Writable({ write: (_chunk, _encoding, done) => done() });
  if (stdin.isTTY) stderr.write('Password: ');
  const lines = createInterface({ input: stdin, output: silent, terminal: stdin.isTTY === true });
  for await (const line of lines) {
    lines.close();
    if (stdin.isTTY) stderr.write('\n');
    return line;
  }
  return '';
}

new Command('roundel hash-password')
  .description(
    'Reads a password from the terminal or from standard input, and prints its hash for `basicAuth.users`.',
  )
  .action(async () => {
    const password = await readPassword();
    if (password === '') {
      console.error('roundel: there was no password to hash');
      process.exitCode = 1;
    } else console.log(hashOf(password));
  })
  .parse();

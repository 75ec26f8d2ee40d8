// Where processes of one edge call each other: a folder that only this user may open, since the objects ask for no token.
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Paths of Unix sockets end there on some systems. */
const PATH_MAX = 103;

/** In the state folder, or a temporary one if sockets cannot be there. `longest`: the longest name of a socket. */
export async function socketFolder(statePath: string, longest: string): Promise<string> {
  const usual = join(statePath, 'sockets');
  mkdirSync(usual, { recursive: true, mode: 0o700 });
  chmodSync(usual, 0o700);
  if (Buffer.byteLength(join(usual, longest)) <= PATH_MAX && (await canListen(join(usual, longest)))) {
    return usual;
  }
  rmSync(usual, { recursive: true, force: true });
  const other = mkdtempSync(join(tmpdir(), 'roundel-'));
  process.once('exit', () => rmSync(other, { recursive: true, force: true }));
  return other;
}

/** False for folders of other machines, and for those that a virtual machine shares with its host. */
function canListen(path: string): Promise<boolean> {
  rmSync(path, { force: true });
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(path, () => server.close(() => resolve(true)));
  });
}

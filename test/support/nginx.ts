// A real nginx on loopback, with its configuration and document root in a temporary folder.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { freePort } from '../../tools/bench/harness/neighbours/neighbour.ts';
import { programPath } from './program-path.ts';
import { waitUntil } from './wait-until.ts';

export interface Nginx {
  readonly url: string;
  stop(): Promise<void>;
}

/** `directives` go into the server block; `files` are served by path. */
export async function startNginx(
  directives: string,
  files: Readonly<Record<string, string>> = {},
): Promise<Nginx> {
  const program = programPath('nginx');
  const folder = mkdtempSync(join(tmpdir(), 'roundel-nginx-'));
  for (const [path, text] of Object.entries(files)) {
    const file = join(folder, 'html', path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }
  const address = `127.0.0.1:${await freePort()}`;
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (kind) => `${kind}_temp_path ${kind};`,
  );
  writeFileSync(
    join(folder, 'nginx.conf'),
    `daemon off; master_process off; pid pid; error_log stderr; events {}
    http { access_log off; ${temporary.join(' ')} server { listen ${address}; ${directives} } }`,
  );
  const child = spawn(program, ['-p', folder, '-c', 'nginx.conf'], { stdio: ['ignore', 'ignore', 'pipe'] });
  await once(child, 'spawn');
  const stderr = child.stderr.toArray();
  const stop = async (): Promise<void> => {
    child.kill('SIGKILL');
    await stderr;
    rmSync(folder, { recursive: true, force: true });
  };
  // nginx writes its pid file once it listens.
  await waitUntil(() => child.exitCode !== null || existsSync(join(folder, 'pid')));
  if (child.exitCode === null) return { url: `http://${address}`, stop };
  await stop();
  const log = (await stderr).join('');
  // Another test may have taken the port meanwhile.
  if (log.includes('Address already in use')) return startNginx(directives, files);
  throw new Error(`nginx did not start: ${log}`);
}

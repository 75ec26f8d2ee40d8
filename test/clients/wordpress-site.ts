// A throwaway WordPress from Debian's packages: MariaDB on a socket file, and PHP's own server on loopback.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { unusedPort } from '../e2e/request-edge.ts';
import { waitUntil } from '../support/wait-until.ts';

const SOURCE = '/usr/share/wordpress';
const MARIADB = '/usr/sbin/mariadbd';

export const hasWordPress = [SOURCE, MARIADB].every((path) => existsSync(path));

const configOf = (socket: string, host: string) => `<?php
define('DB_NAME', 'test'); define('DB_USER', 'root'); define('DB_PASSWORD', '');
define('DB_HOST', 'localhost:${socket}');
define('WP_HOME', 'http://${host}'); define('WP_SITEURL', WP_HOME);
define('DISABLE_WP_CRON', true);
// No update checks, pings or mail leave the machine.
$wp_filter['pre_http_request'][10][] = ['function' => fn() => new WP_Error('offline'), 'accepted_args' => 0];
function wp_mail() { return true; }
$table_prefix = 'wp_';
require_once ABSPATH . 'wp-settings.php';`;

const INSTALL = `define('WP_INSTALLING', true);
require 'wp-load.php'; require 'wp-admin/includes/upgrade.php';
wp_install('Blog', 'editor', 'editor@blog.test', false, '', 'editor-password');
update_option('permalink_structure', '/%postname%/');
update_option('rewrite_rules', '');
update_option('moderation_notify', 0);
wp_insert_post(['post_title' => 'Protected', 'post_content' => 'members-only-text', 'post_status' => 'publish',
  'post_password' => 'post-password']);`;

/** `onStop` gets the function that removes everything, before anything can fail. Returns the origin's URL. */
export async function startWordPress(
  host: string,
  onStop: (stop: () => Promise<void>) => void,
): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'wordpress-'));
  const servers: ChildProcess[] = [];
  onStop(async () => {
    await Promise.all(servers.map((server) => server.kill('SIGKILL') && once(server, 'exit')));
    rmSync(folder, { recursive: true, force: true });
  });
  const [root, socket] = [join(folder, 'site'), join(folder, 'db.sock')];
  const database = ['--no-defaults', `--datadir=${join(folder, 'db')}`, `--user=${userInfo().username}`];
  execFileSync('mariadb-install-db', database, { stdio: 'pipe' });
  servers.push(
    spawn(MARIADB, [...database, '--skip-networking', '--skip-grant-tables', `--socket=${socket}`], {
      stdio: 'ignore',
    }),
  );
  // Debian links to its own copies of libraries.
  execFileSync('cp', ['-RL', SOURCE, root]);
  writeFileSync(join(root, 'wp-config.php'), configOf(socket, host));
  await waitUntil(() => existsSync(socket));
  execFileSync('php', ['-r', INSTALL], { cwd: root, stdio: 'pipe' });
  const address = `127.0.0.1:${await unusedPort()}`;
  servers.push(spawn('php', ['-S', address], { cwd: root, stdio: 'ignore' }));
  await waitUntil(() =>
    fetch(`http://${address}/wp-login.php`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  return `http://${address}`;
}

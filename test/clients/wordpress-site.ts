// A throwaway WordPress from Debian's packages: MariaDB on a socket file, and PHP's own server on loopback.
import { execFileSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { waitUntil } from '../support/wait-until.ts';
import { type OnStop, runProcess, startServer, temporaryFolder } from './applications/servers.ts';

const SOURCE = '/usr/share/wordpress';
const MARIADB = '/usr/sbin/mariadbd';

export const WORDPRESS_PACKAGES = {
  wordpress: SOURCE,
  'wordpress-theme-twentytwentythree': `${SOURCE}/wp-content/themes/twentytwentythree`,
  'php-cli': 'php',
  'mariadb-server': MARIADB,
};

const configOf = (socket: string) => `<?php
define('DB_NAME', 'test'); define('DB_USER', 'root'); define('DB_PASSWORD', '');
define('DB_HOST', 'localhost:${socket}');
require __DIR__ . '/site.php'; define('WP_SITEURL', WP_HOME);
define('DISABLE_WP_CRON', true);
// No update checks, pings or mail leave the machine.
define('WP_HTTP_BLOCK_EXTERNAL', true); define('WP_ACCESSIBLE_HOSTS', '127.0.0.1');
// Those constants would still allow the site's own name.
$wp_filter['pre_http_request'][10][] = ['accepted_args' => 3,
  'function' => fn($_, $args, $url) => str_starts_with($url, 'http://127.0.0.1:') ? false : new WP_Error('offline')];
// All visitors have one address.
$wp_filter['comment_flood_filter'][99][] = ['accepted_args' => 0, 'function' => fn() => false];
function wp_mail() { return true; }
$table_prefix = 'wp_';
require_once ABSPATH . 'wp-settings.php';`;

const INSTALL = `define('WP_INSTALLING', true);
require 'wp-load.php'; require 'wp-admin/includes/upgrade.php';
wp_install('Blog', 'editor', 'editor@blog.test', false, '', 'editor-password');
update_option('permalink_structure', '/%postname%/');
update_option('rewrite_rules', '');
update_option('moderation_notify', 0);
update_option('show_avatars', 0);
wp_insert_post(['post_title' => 'Protected', 'post_content' => 'members-only-text', 'post_status' => 'publish',
  'post_password' => 'post-password']);`;

/** The file site.php in `root` is the part of wp-config.php that a test may replace. */
export async function startWordPress(host: string, onStop: OnStop): Promise<{ url: string; root: string }> {
  const folder = temporaryFolder(onStop);
  const [root, socket] = [join(folder, 'site'), join(folder, 'db.sock')];
  const database = ['--no-defaults', `--datadir=${join(folder, 'db')}`, `--user=${userInfo().username}`];
  execFileSync('mariadb-install-db', database, { stdio: 'pipe' });
  runProcess(
    [MARIADB, ...database, '--skip-networking', '--skip-grant-tables', `--socket=${socket}`],
    folder,
    onStop,
  );
  // Debian links to its own copies of libraries.
  execFileSync('cp', ['-RL', SOURCE, root]);
  writeFileSync(join(root, 'wp-config.php'), configOf(socket));
  writeFileSync(join(root, 'site.php'), `<?php define('WP_HOME', 'http://${host}');`);
  await waitUntil(() => existsSync(socket));
  execFileSync('php', ['-r', INSTALL], { cwd: root, stdio: 'pipe' });
  const php = (port: number) => ['php', '-d', 'opcache.revalidate_freq=0', '-S', `127.0.0.1:${port}`];
  return { url: await startServer(php, root, onStop), root };
}

// The proxies that limit the requests to a self-hosted Roundel, with the settings that the manual gives. They serve plain
// HTTP, so that the load generator needs no TLS.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from '../../../local/support/repository.ts';
import { type Recipe, written } from '../harness/neighbours/neighbour.ts';

/** Its backend is Roundel's URL. */
type FrontProxy = Recipe<string> & { readonly command: 'caddy' | 'nginx' | 'haproxy' };

const manual = (file: string, edge: string): string =>
  readFileSync(join(repository, 'docs', file), 'utf8').replaceAll('127.0.0.1:8787', new URL(edge).host);

const snippet = (language: string, edge: string): string =>
  manual('self-hosting.md', edge).split(`\`\`\`${language}\n`)[1]?.split('```')[0] ?? '';

const caddy: FrontProxy = {
  name: 'caddy',
  command: 'caddy',
  versionFlag: 'version',
  roles: ['proxy'],
  prepare(folder, ports, edge) {
    const site = `:${ports.get('proxy')} {\nbind 127.0.0.1`;
    const file = written(folder, 'Caddyfile', [
      '{\nadmin off\nauto_https off\ngrace_period 1s\n}',
      manual('examples/self-hosting/Caddyfile', edge).replace('www.example.com {', site),
    ]);
    return ['run', '--adapter', 'caddyfile', '--config', file];
  },
};

const nginx: FrontProxy = {
  name: 'nginx',
  command: 'nginx',
  versionFlag: '-v',
  roles: ['proxy'],
  prepare(folder, ports, edge) {
    const file = written(folder, 'nginx.conf', [
      'daemon off; master_process off; pid pid; error_log stderr crit;',
      'events { worker_connections 16384; }',
      'http { access_log off;',
      ...['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${kind};`),
      snippet('nginx', edge).replace('server {', `server { listen 127.0.0.1:${ports.get('proxy')};`),
      '}',
    ]);
    return ['-p', folder, '-c', file];
  },
};

const haproxy: FrontProxy = {
  name: 'haproxy',
  command: 'haproxy',
  versionFlag: '-v',
  roles: ['proxy'],
  prepare(folder, ports, edge) {
    const file = written(folder, 'haproxy.cfg', [
      'defaults\nmode http\ntimeout connect 5s\ntimeout client 5m\ntimeout server 5m',
      snippet('haproxy', edge).replace('frontend site', `$&\nbind 127.0.0.1:${ports.get('proxy')}`),
    ]);
    return ['-db', '-f', file];
  },
};

export const FRONT_PROXIES = [caddy, nginx, haproxy];

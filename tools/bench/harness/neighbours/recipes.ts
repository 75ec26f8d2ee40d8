// How to run nginx, HAProxy and Varnish. The first two get one thread, as workerd has for the Worker.
import { join } from 'node:path';
import { BODY_BYTES } from '../sample-site.ts';
import { type Recipe, written } from './neighbour.ts';

const hostOf = (url: string) => new URL(url).host;

/** A constant response, a proxy that keeps its connections to the origins, and a cache. */
export const nginx: Recipe = {
  name: 'nginx',
  command: 'nginx',
  versionFlag: '-v',
  roles: ['constant', 'proxy', 'cache'],
  prepare(folder, ports, { proxied, cached, tuning = '' }) {
    const upstream = (name: string, urls: readonly string[]) =>
      `upstream ${name} { ${urls.map((url) => `server ${hostOf(url)};`).join(' ')} keepalive 128; keepalive_requests 1000000000; }`;
    const server = (role: string, location: string) =>
      `server { listen 127.0.0.1:${ports.get(role)} backlog=1024; location / { ${location} } }`;
    const pass = (name: string) =>
      `proxy_pass http://${name}; proxy_http_version 1.1; proxy_set_header Connection "";`;
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
      (kind) => `${kind}_temp_path ${join(folder, kind)};`,
    );
    const file = written(folder, 'nginx.conf', [
      `daemon off; master_process off; pid ${join(folder, 'pid')}; error_log stderr error;
events { worker_connections 4096; }
http {
  access_log off; client_max_body_size 0; keepalive_requests 1000000000; ${temporary.join(' ')}
  proxy_cache_path ${join(folder, 'cache')} keys_zone=lab:4m use_temp_path=off;
  ${upstream('proxied', proxied)}
  ${upstream('cached', [cached])}
  ${server('constant', `default_type text/plain; return 200 "${'x'.repeat(BODY_BYTES)}";`)}
  ${server('proxy', pass('proxied'))}
  ${server('cache', `${pass('cached')} proxy_cache lab; ${tuning}`)}
}`,
    ]);
    return ['-p', folder, '-c', file];
  },
};

/** A proxy that keeps its connections to the origins. */
export const haproxy: Recipe = {
  name: 'haproxy',
  command: 'haproxy',
  versionFlag: '-v',
  roles: ['proxy'],
  prepare(folder, ports, { proxied }) {
    const servers = proxied.map((url, i) => `  server s${i} ${hostOf(url)}`);
    const file = written(folder, 'haproxy.cfg', [
      `global
  nbthread 1
  maxconn 4096
defaults
  mode http
  timeout connect 5s
  timeout client 60s
  timeout server 60s
  http-reuse always
frontend lab
  bind 127.0.0.1:${ports.get('proxy')}
  default_backend origins
backend origins
  balance roundrobin
${servers.join('\n')}`,
    ]);
    return ['-db', '-f', file];
  },
};

/** A cache in memory, with its default settings and any number of threads. The method BAN purges everything. */
export const varnish: Recipe = {
  name: 'varnish',
  command: 'varnishd',
  versionFlag: '-V',
  roles: ['cache'],
  prepare(folder, ports, { cached, tuning = '' }) {
    const { hostname, port } = new URL(cached);
    const file = written(folder, 'lab.vcl', [
      `vcl 4.1;
backend origin { .host = "${hostname}"; .port = "${port}"; }
sub vcl_recv {
  if (req.method == "BAN") { ban("obj.status != 0"); return (synth(200)); }
}
${tuning}`,
    ]);
    const address = `127.0.0.1:${ports.get('cache')}`;
    return ['-F', '-j', 'none', '-n', join(folder, 'work'), '-a', address, '-f', file, '-s', 'malloc,64m'];
  },
};

// Configures nginx, HAProxy and Varnish to tell which backend their consistent hashing chooses. A request names the
// pool by its path and the key in X-Key, and the response has the backend's index in X-Backend. No backend exists, and
// no request leaves the program. Rings depend on the backends' names, so these are the same in every run.
import { join } from 'node:path';
import { type Recipe, written } from '../harness/neighbours/neighbour.ts';
import type { WeightedBackend } from '../load/workload.ts';

export type Pools = readonly (readonly WeightedBackend[])[];

export const ROLE = 'hash';
export const poolPath = (pool: number): string => `/pool${pool}`;

/** The backends are sockets that are missing from its folder. It names the one that it has tried. */
const nginx: Recipe<Pools> = {
  name: 'nginx',
  command: 'nginx',
  versionFlag: '-v',
  roles: [ROLE],
  prepare(folder, ports, pools) {
    const file = written(folder, 'nginx.conf', [
      `daemon off; master_process off; pid pid; error_log stderr emerg; events {}`,
      'http { access_log off; keepalive_requests 1000000000;',
      ...['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((kind) => `${kind}_temp_path ${kind};`),
      ...pools.flatMap((pool, p) => [
        `upstream pool${p} { hash $http_x_key consistent;`,
        ...pool.map(({ weight }, i) => `server unix:b${i} weight=${weight} max_fails=0;`),
        '}',
      ]),
      `server { listen 127.0.0.1:${ports.get(ROLE)}; proxy_next_upstream off;`,
      'add_header X-Backend $upstream_addr always; location / { return 200; }',
      ...pools.map((_, p) => `location = ${poolPath(p)} { proxy_pass http://pool${p}; }`),
      '} }',
    ]);
    return ['-p', folder, '-c', file];
  },
};

/** Every backend is its own frontend, which responds to other paths itself. */
const haproxy: Recipe<Pools> = {
  name: 'HAProxy',
  command: 'haproxy',
  versionFlag: '-v',
  roles: [ROLE],
  prepare(folder, ports, pools) {
    const address = `127.0.0.1:${ports.get(ROLE)}`;
    const file = written(folder, 'haproxy.cfg', [
      'global\nnbthread 1\nmaxconn 4096\nnoreuseport',
      'defaults\nmode http\ntimeout connect 5s\ntimeout client 60s\ntimeout server 60s\nhttp-reuse always',
      `frontend lab\nbind ${address}\nbind unix@origin`,
      'http-request return status 200 unless { path_beg /pool }',
      'use_backend %[path,field(2,/)]',
      ...pools.flatMap((pool, p) => [
        `backend pool${p}\nbalance hdr(x-key)\nhash-type consistent`,
        'http-request set-path /\nhttp-response set-header x-backend %s',
        ...pool.map(({ weight }, i) => `server b${i} unix@origin weight ${weight}`),
      ]),
    ]);
    return ['-db', '-f', file];
  },
};

/** The shard director is asked for a backend's name, and nothing is fetched. */
const varnish: Recipe<Pools> = {
  name: 'Varnish',
  command: 'varnishd',
  versionFlag: '-V',
  startTimeoutMs: 60_000,
  roles: [ROLE],
  prepare(folder, ports, pools) {
    const port = ports.get(ROLE);
    const most = Math.max(...pools.map(({ length }) => length));
    const file = written(folder, 'lab.vcl', [
      'vcl 4.1; import directors;',
      ...Array.from({ length: most }, (_, i) => `backend b${i} { .host = "127.0.0.1"; .port = "${port}"; }`),
      'sub vcl_init {',
      ...pools.flatMap((pool, p) => [
        `new pool${p} = directors.shard();`,
        ...pool.map(({ weight }, i) => `pool${p}.add_backend(b${i}, weight=${weight});`),
        `pool${p}.reconfigure();`,
      ]),
      '}',
      'sub vcl_recv { return (synth(200)); }',
      'sub vcl_synth {',
      ...pools.map(
        (_, p) =>
          `if (req.url == "${poolPath(p)}") { set resp.http.x-backend = pool${p}.backend(by=KEY, key=pool${p}.key(req.http.x-key)); }`,
      ),
      'return (deliver); }',
    ]);
    return [
      ...['-F', '-j', 'none', '-n', join(folder, 'work'), '-a', `127.0.0.1:${port}`, '-f', file],
      // Optimizing thousands of lines of generated C would take longer than the measurement.
      ...['-p', 'cc_command=exec cc -O0 -fpic -shared -o %o %s'],
      // The directors are built in this workspace.
      ...['-p', 'workspace_client=1m'],
    ];
  },
};

export const PROGRAM_RECIPES: readonly Recipe<Pools>[] = [nginx, haproxy, varnish];

// The caches of the large-files lab. Each caches all paths in slices, except those below /uncached.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { ConfigDocument } from '../../../core/config/schema/schema.ts';
import { startEdgeProcess } from '../harness/edge-process.ts';
import { type Recipe, type Skipped, startNeighbour } from '../harness/neighbours/neighbour.ts';
import { removeFolder, temporaryFolder } from '../harness/temporary-folder.ts';
import { HOST } from './read-file.ts';

export interface Contender {
  readonly url: string;
  /** The root of its processes. */
  readonly pid: number;
  /** The process that the bodies pass through. */
  readonly serverPid: number | null;
  purge?(path: string): Promise<unknown>;
  /** `kill -9` of all its processes, and a start on the same files. */
  crash?(): Promise<void>;
  stop(): Promise<void>;
}

export async function startRoundel(originUrl: string): Promise<Contender> {
  const config: ConfigDocument = {
    pools: { files: { backends: [{ id: 'a', url: originUrl }] } },
    routes: [
      { id: 'uncached', match: { paths: ['/uncached/*'] }, pool: 'files' },
      { id: 'sliced', pool: 'files', cache: { enabled: true, maxSlicedBytes: 2 ** 32 } },
    ],
  };
  const stateDir = temporaryFolder('large-files');
  let edge = await startEdgeProcess({ config, stateDir });
  return {
    get url() {
      return edge.url;
    },
    get pid() {
      return edge.pid;
    },
    get serverPid() {
      return edge.workerdPid;
    },
    purge: (path) => edge.api.purge({ urls: [`http://${HOST}${path}`] }),
    async crash() {
      // Where its PID is unknown, the guard process kills workerd a moment later.
      if (edge.workerdPid !== null) process.kill(edge.workerdPid, 'SIGKILL');
      await edge.stop('SIGKILL');
      edge = await startEdgeProcess({ config, stateDir });
    },
    async stop() {
      await edge.stop();
      removeFolder(stateDir);
    },
  };
}

/** As https://nginx.org/en/docs/http/ngx_http_slice_module.html shows it, with a lock so that misses coalesce. */
const slicingNginx: Recipe = {
  name: 'nginx',
  command: 'nginx',
  versionFlag: '-v',
  roles: ['cache'],
  prepare(folder, ports, { cached }) {
    const file = join(folder, 'nginx.conf');
    const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
      (kind) => `${kind}_temp_path ${join(folder, kind)};`,
    );
    writeFileSync(
      file,
      `daemon off; master_process off; pid ${join(folder, 'pid')}; error_log stderr error;
events {}
http {
  access_log off; sendfile on; ${temporary.join(' ')}
  proxy_cache_path ${join(folder, 'cache')} keys_zone=lab:4m use_temp_path=off;
  upstream files { server ${new URL(cached).host}; keepalive 32; }
  proxy_http_version 1.1;
  server {
    listen 127.0.0.1:${ports.get('cache')};
    location /uncached/ { proxy_pass http://files; proxy_set_header Connection ""; proxy_max_temp_file_size 0; }
    location / {
      proxy_pass http://files; proxy_set_header Connection ""; proxy_set_header Range $slice_range;
      slice 1m; proxy_cache lab; proxy_cache_key $uri$slice_range; proxy_cache_lock on;
    }
  }
}
`,
    );
    return ['-p', folder, '-c', file];
  },
};

export async function startNginx(originUrl: string): Promise<Contender | Skipped> {
  const nginx = await startNeighbour(slicingNginx, { proxied: [], cached: originUrl });
  if ('reason' in nginx) return nginx;
  return { url: nginx.urls.get('cache') ?? '', pid: nginx.pid, serverPid: nginx.pid, stop: nginx.stop };
}

// The baseline Workers to which the product is compared, on the same runtime: each does the least for the same result.
// They share one workerd, because a turn sends requests to only one of them.
import type { ChildProcess } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { readWranglerConfig } from '../../../local/bundle/wrangler-config.ts';
import { ended, run } from './child.ts';
import { BODY_BYTES } from './sample-site.ts';
import { removeFolder, temporaryFolder } from './temporary-folder.ts';

export interface PlainWorkers {
  readonly pid: number;
  /** Without a slash at the end. */
  urlOf(worker: 'constant' | 'pass-through' | 'keeping' | 'storing' | 'object' | 'other'): string;
  stop(): Promise<void>;
}

interface PlainService {
  readonly name: string;
  /** The source of its only module. */
  readonly source: string;
  /** More fields of the worker, as Cap'n Proto text. */
  readonly more?: string;
}

const { default: workerdPath } = createRequire(import.meta.url)('workerd') as { default: string };

const constant = `const body = 'x'.repeat(${BODY_BYTES});
export default { fetch: () => new Response(body) };`;

/**
 * The shortest possible proxy. It cuts the path out of the text because parsing the URL would cost more than
 * everything else.
 */
const passThrough = (origin: string) => `const origin = ${JSON.stringify(origin)};
export default { fetch: (request) => fetch(origin + request.url.slice(request.url.indexOf('/', 8)), request) };`;

/** The smallest possible cache, which stores every response for ever. It is in the isolate's memory because plain workerd has no Cache API. */
const memoryCache = (origin: string) => `const origin = ${JSON.stringify(origin)};
const kept = new Map();
export default {
  async fetch(request) {
    const { url } = request;
    let found = kept.get(url);
    if (found === undefined) {
      const response = await fetch(origin + url.slice(url.indexOf('/', 8)), request);
      found = { body: await response.arrayBuffer(), headers: [...response.headers] };
      kept.set(url, found);
    }
    return new Response(found.body, { headers: found.headers });
  },
};`;

/** `/call` makes one call, `/read/NAME` reads one row, and PUT `/write/NAME` writes the request's body to one. */
const objects = `import { DurableObject } from 'cloudflare:workers';
const body = new TextEncoder().encode('x'.repeat(${BODY_BYTES}));
export class Plain extends DurableObject {
  constructor(ctx, env) {
    super(ctx, env);
    ctx.storage.sql.exec('CREATE TABLE IF NOT EXISTS pairs (name TEXT PRIMARY KEY, value BLOB NOT NULL) WITHOUT ROWID');
  }
  call() { return body; }
  read(name) {
    return new Uint8Array(this.ctx.storage.sql.exec('SELECT value FROM pairs WHERE name = ?', name).one().value);
  }
  write(name, value) {
    this.ctx.storage.sql.exec('INSERT OR REPLACE INTO pairs (name, value) VALUES (?, ?)', name, value);
  }
}
export default {
  async fetch(request, env) {
    const stub = env.PLAIN.get(env.PLAIN.idFromName('plain'));
    const path = request.url.slice(request.url.indexOf('/', 8));
    if (path === '/call') return new Response(await stub.call());
    if (request.method === 'GET') return new Response(await stub.read(path.slice(6)));
    await stub.write(path.slice(7), await request.arrayBuffer());
    return new Response(null, { status: 204 });
  },
};`;

/** The smallest cache on disk: one object with one table, which has every response for ever. */
const diskCache = (origin: string) => `import { DurableObject } from 'cloudflare:workers';
const origin = ${JSON.stringify(origin)};
export class Plain extends DurableObject {
  constructor(ctx, env) {
    super(ctx, env);
    ctx.storage.sql.exec('CREATE TABLE IF NOT EXISTS pages (path TEXT PRIMARY KEY, body BLOB NOT NULL)');
  }
  read(path) { return this.ctx.storage.sql.exec('SELECT body FROM pages WHERE path = ?', path).toArray()[0]?.body; }
  write(path, body) { this.ctx.storage.sql.exec('INSERT OR REPLACE INTO pages VALUES (?, ?)', path, body); }
}
export default {
  async fetch(request, env) {
    const stub = env.PLAIN.get(env.PLAIN.idFromName('plain'));
    const path = request.url.slice(request.url.indexOf('/', 8));
    let body = await stub.read(path);
    if (body === undefined) {
      body = await (await fetch(origin + path, request)).arrayBuffer();
      await stub.write(path, body);
    }
    return new Response(body);
  },
};`;

const withObject = (key: string) => `, bindings = [(name = "PLAIN", durableObjectNamespace = "Plain")],
      durableObjectNamespaces = [(className = "Plain", uniqueKey = "${key}", enableSql = true)],
      durableObjectStorage = (localDisk = "objects")`;

/** `origin` is where requests are passed on to, without a slash at the end. `other`: the source of one more Worker. */
export async function startPlainWorkers(origin: string, other?: string): Promise<PlainWorkers> {
  const services = [
    { name: 'constant', source: constant },
    { name: 'pass-through', source: passThrough(origin) },
    { name: 'keeping', source: memoryCache(origin) },
    { name: 'storing', source: diskCache(origin), more: withObject('storing') },
    { name: 'object', source: objects, more: withObject('plain') },
    ...(other === undefined ? [] : [{ name: 'other', source: other }]),
  ];
  const folder = temporaryFolder('plain-workerd');
  const disk = join(folder, 'objects');
  mkdirSync(disk);
  const file = join(folder, 'workerd.capnp');
  writeFileSync(file, configOf(services, readWranglerConfig().compatibilityDate, disk));
  const child = run(workerdPath, ['serve', '--control-fd=3', file], {
    stdio: ['ignore', 'ignore', 'inherit', 'pipe'],
  });
  const names = services.map(({ name }) => name);
  const ports = await portsOf(child, names);
  return {
    pid: child.pid ?? 0,
    urlOf: (name) => `http://127.0.0.1:${ports.get(name)}`,
    async stop() {
      await ended(child, 'SIGKILL');
      removeFolder(folder);
    },
  };
}

function configOf(
  services: readonly PlainService[],
  compatibilityDate: string,
  objectsFolder: string,
): string {
  const workers = services.map(
    ({ name, source, more = '' }) =>
      `(name = ${text(name)}, worker = (compatibilityDate = ${text(compatibilityDate)}, modules = [(name = "worker.js", esModule = ${text(source)})]${more}))`,
  );
  const sockets = services.map(
    ({ name }) => `(name = ${text(name)}, address = "127.0.0.1:0", http = (), service = ${text(name)})`,
  );
  return `using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (
  services = [
    (name = "internet", network = (allow = ["public", "private"])),
    (name = "objects", disk = (path = ${text(objectsFolder)}, writable = true)),
    ${workers.join(',\n    ')}
  ],
  sockets = [
    ${sockets.join(',\n    ')}
  ]
);
`;
}

/** Cap'n Proto accepts JSON's escapes for quotes, backslashes and line ends. */
const text = (value: string): string => JSON.stringify(value);

function portsOf(child: ChildProcess, names: readonly string[]): Promise<ReadonlyMap<string, number>> {
  const ports = new Map<string, number>();
  return new Promise((resolve, reject) => {
    child.once('exit', (code) => reject(new Error(`Cannot start workerd: it ended with ${code}`)));
    createInterface({ input: child.stdio[3] as Readable }).on('line', (line) => {
      const { event, socket, port } = JSON.parse(line) as { event?: string; socket?: string; port?: number };
      if (event === 'listen' && socket !== undefined && port !== undefined) ports.set(socket, port);
      if (names.every((name) => ports.has(name))) resolve(ports);
    });
  });
}

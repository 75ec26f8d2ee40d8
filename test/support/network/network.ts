// A test's handle on the emulator of Cloudflare's network. All traffic to and from the product passes through a
// separate process that follows Cloudflare's documentation. The files in this folder cite it by paths below
// src/content/docs/ of the repository cloudflare/cloudflare-docs.
import { fork } from 'node:child_process';
import { join } from 'node:path';
import { repository } from '../../../local/support/repository.ts';
import type { EdgeNetwork } from '../../../local/workerd/workerd-config.ts';
import { BEHAVIOUR, type Behaviour, type EmulatorCommand, type PortsOfEdge, type Reply } from './messages.ts';
import type { NameRecord } from './name-table.ts';
import { CF_FIELD, SCHEME_FIELD } from './side-fields.ts';

export type NetworkOptions = Partial<Behaviour>;

export interface Network {
  /** The client-facing URL of each edge, without a trailing slash. */
  readonly urls: readonly string[];
  /** The service behind each edge's `caches` (cache-api.ts), for tests that evict or corrupt entries. */
  readonly cacheUrls: readonly string[];
  /** Sets a DNS record, or removes it if null. It is in effect once the promise resolves. No other names exist. */
  name(name: string, record: NameRecord | null): Promise<void>;
  /**
   * Each subrequest so far, with its outcome: "GET a.example.com/app.js 200 MISS", "connect a.example.com:80 refused".
   * Calls of `caches` have no outcome: "caches NAME GET a.example.com/x".
   */
  log(): Promise<readonly string[]>;
  /** "Purge everything", in all data centers and bound Workers. */
  forgetResponses(): Promise<void>;
  /** Returns the HOST:PORT for a service binding. The server at `address`, on 127.0.0.1, acts as the bound Worker. */
  bind(address: string): Promise<string>;
  /** Returns the parts of workerd's configuration that connect an edge to the emulator. */
  wiringOf(edge: number): EdgeNetwork;
  /** Sets the workerd port to which each edge's client requests are forwarded. */
  leadTo(workerPorts: readonly number[]): Promise<void>;
  stop(): Promise<void>;
}

export async function startNetwork(edges: number, options: NetworkOptions = {}): Promise<Network> {
  const behaviour = { ...BEHAVIOUR, ...options };
  const { ports, follow: execute, replyTo: send, stop } = await startProcess(edges, behaviour);
  return {
    urls: ports.map(({ door }) => `http://127.0.0.1:${door}`),
    cacheUrls: ports.map(({ caches }) => `http://127.0.0.1:${caches}`),
    name: async (name, record) => void (await execute({ type: 'name', name, record })),
    log: () => execute({ type: 'log' }),
    forgetResponses: async () => void (await execute({ type: 'forgetResponses' })),
    async bind(address) {
      if (!behaviour.boundWorkersCache) return address;
      const reply = await send({ type: 'bind', port: Number(address.split(':').at(-1)) });
      if (!('port' in reply)) throw new Error('The network emulation named no port');
      return `127.0.0.1:${reply.port}`;
    },
    wiringOf: (edge) => wiring(edge, ports[edge]),
    leadTo: async (workerPorts) => void (await execute({ type: 'leadTo', workerPorts })),
    stop,
  };
}

async function startProcess(edges: number, behaviour: Behaviour) {
  const child = fork(
    join(repository, 'test/support/network/run.ts'),
    [JSON.stringify({ edges, behaviour })],
    { stdio: ['ignore', 'ignore', 'pipe', 'ipc'], execArgv: [] },
  );
  const waiting: { resolve(reply: Reply): void; reject(error: Error): void }[] = [];
  const send = (command: EmulatorCommand | null) =>
    new Promise<Reply>((resolve, reject) => {
      waiting.push({ resolve, reject });
      if (command) child.send(command, (error) => error && reject(error));
    });
  child.on('message', (reply: Reply) => waiting.shift()?.resolve(reply));
  let stderr = '';
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
  });
  const ended = new Promise<void>((resolve) => child.once('close', () => resolve()));
  const endedEarly = () => new Error(`The network emulation ended early: ${stderr}`);
  void ended.then(() => {
    for (const { reject } of waiting) reject(endedEarly());
  });
  const first = await send(null);
  if (!('ports' in first)) throw new Error('The network emulation named no ports');
  return {
    ports: first.ports,
    replyTo: send,
    async follow(command: EmulatorCommand): Promise<readonly string[]> {
      const reply = await send(command);
      return 'log' in reply ? reply.log : [];
    },
    async stop() {
      const isEarly = child.exitCode !== null;
      child.kill('SIGKILL');
      await ended;
      if (isEarly) throw endedEarly();
    },
  };
}

function wiring(edge: number, ports: PortsOfEdge | undefined): EdgeNetwork {
  if (!ports) throw new Error(`The network emulation has no edge ${edge}`);
  const http = `cfBlobHeader = "${CF_FIELD}", forwardedProtoHeader = "${SCHEME_FIELD}"`;
  const service = (name: string, port: number) =>
    `(name = "${name}", external = (address = "127.0.0.1:${port}", http = (${http})))`;
  return {
    services: [service(`outbound-${edge}`, ports.outbound), service(`caches-${edge}`, ports.caches)],
    worker: `globalOutbound = "outbound-${edge}", cacheApiOutbound = "caches-${edge}"`,
    socket: http,
  };
}

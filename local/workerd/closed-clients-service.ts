// Tells the edge which clients have closed their connections (worker/isolate/closed-clients.ts). While workerd is not
// reading or writing, it watches a socket only for POLLHUP and POLLERR, which a reset raises and a FIN does not.
import { readFile } from 'node:fs/promises';
import { endianness } from 'node:os';
import { canonicalIp } from '../../core/http/ip.ts';
import { sleep } from '../../runtime/waiting.ts';
import { type LoopbackService, serveOnLoopback } from '../support/http.ts';

const TABLES = ['/proc/net/tcp', '/proc/net/tcp6'];
/** The local port, the peer and the state of a connection that is ESTABLISHED (01) or in CLOSE_WAIT (08). */
const CONNECTION = /: \w+:(\w{4}) (\w+:\w{4}) (01|08) /g;
/** The tables list every socket of the machine, so the pause after a read is this many times its CPU time. */
const PAUSE_FACTOR = 4;

/** "IP:PORT", without brackets, of each peer that has closed its connection to one of `ports`. */
export function closedPeers(tables: string, ports: readonly number[]): string[] {
  const [open, closed] = [new Set<string>(), new Set<string>()];
  for (const [, port = '', peer = '', state] of tables.matchAll(CONNECTION))
    if (ports.includes(Number.parseInt(port, 16))) (state === '01' ? open : closed).add(peer);
  // A peer can use one port for connections to several of our addresses, which the edge cannot tell apart.
  return [...closed].filter((peer) => !open.has(peer)).map(decodePeer);
}

function decodePeer(peer: string): string {
  const bytes = Buffer.from(peer.slice(0, -5), 'hex');
  if (endianness() === 'LE') bytes.swap32();
  const ip = bytes.length === 4 ? bytes.join('.') : bytes.toString('hex').replace(/.{4}(?!$)/g, '$&:');
  return `${canonicalIp(ip)}:${Number.parseInt(peer.slice(-4), 16)}`;
}

/** Calls share the next read, so no response is older than its call. Without the tables, the list is empty. */
export function serveClosedClients(ports: () => readonly number[]): Promise<LoopbackService> {
  let paused = Promise.resolve();
  let next: Promise<string> | null = null;
  const read = async () => {
    next = null;
    const before = process.cpuUsage();
    const tables = Promise.all(TABLES.map((path) => readFile(path, 'latin1').catch(() => '')));
    paused = tables.then(() => {
      const { user, system } = process.cpuUsage(before);
      return sleep((PAUSE_FACTOR * (user + system)) / 1_000);
    });
    return JSON.stringify(closedPeers((await tables).join(''), ports()));
  };
  return serveOnLoopback(async (_, response) => {
    next ??= paused.then(read);
    response.end(await next);
  });
}

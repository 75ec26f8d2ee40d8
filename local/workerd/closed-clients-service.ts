// Tells the edge which clients have closed their connections (worker/isolate/closed-clients.ts). While workerd is not
// reading or writing, it watches a socket only for POLLHUP and POLLERR, which a reset raises and a FIN does not.
import { sleep } from '../../runtime/waiting.ts';
import { type LoopbackService, serveOnLoopback } from '../support/http.ts';
import { forEachConnection } from './socket-calls.ts';

/** The kernel searches every socket of the machine, so the pause after a search is this many times its CPU time. */
const PAUSE_FACTOR = 4;

/** "IP:PORT", without brackets, of each peer that has closed its connection to one of `ports`. */
export async function closedPeers(ports: readonly number[]): Promise<string[]> {
  const closed = new Set<string>();
  for (const port of ports) await forEachConnection(port, ['closed-by-peer'], (peer) => closed.add(peer()));
  // A peer can use one port for connections to several of our addresses, which the edge cannot tell apart.
  if (closed.size > 0)
    for (const port of ports) await forEachConnection(port, ['open'], (peer) => closed.delete(peer()));
  return [...closed];
}

/** Calls share the next search, so no response is older than its call. Except on Linux, the list is empty. */
export function serveClosedClients(ports: () => readonly number[]): Promise<LoopbackService> {
  let paused = Promise.resolve();
  let next: Promise<string> | null = null;
  const search = async () => {
    next = null;
    const before = process.cpuUsage();
    const peers = closedPeers(ports());
    paused = peers.then(() => {
      const { user, system } = process.cpuUsage(before);
      return sleep((PAUSE_FACTOR * (user + system)) / 1_000);
    });
    return JSON.stringify(await peers);
  };
  return serveOnLoopback(async (_, response) => {
    next ??= paused.then(search);
    response.end(await next);
  });
}

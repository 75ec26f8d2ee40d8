// The two sides of a restart. Only one process may have the objects' storage open, so the old supervisor stops that one
// first, and its others keep serving until the successor is ready.
import type { Supervisor } from '../../supervision/supervisor.ts';
import { sentenceOf } from '../../support/start-error.ts';
import type { Sockets } from '../../workerd/edge-processes.ts';
import type { ServedEdge } from '../../workerd/serve-edge.ts';
import { SharedSocket } from '../../workerd/shared-port.ts';
import { type Link, nextOf, onMessage, send } from './handover-messages.ts';

/** `onRetired`: a successor serves, and only requests in flight are left here. */
export function offerHandover(
  link: Link,
  edge: ServedEdge,
  supervisor: Supervisor,
  onRetired: () => void,
): void {
  let released = Promise.resolve();
  const release = async () => {
    await supervisor.release();
    for (const [process, sockets] of await edge.handover.copySockets()) {
      for (const [name, { port, handle }] of Object.entries(sockets))
        send(link, { type: 'socket', process, name, port }, handle);
    }
    send(link, { type: 'released' });
  };
  onMessage(link, 'prepared', () => {
    released = release().catch((error: unknown) =>
      send(link, { type: 'refused', reason: sentenceOf(error) }),
    );
  });
  onMessage(link, 'failed', async () => {
    await released;
    await supervisor.resume();
    send(link, { type: 'resumed' });
  });
  onMessage(link, 'ready', async () => {
    await supervisor.retire();
    send(link, { type: 'retired' });
    onRetired();
  });
}

/** Resolves with the sockets of each process, once the storage is free. */
export async function takeOver(link: Link): Promise<Map<number, Sockets>> {
  const sockets = new Map<number, Sockets>();
  onMessage(link, 'socket', ({ process, name, port }, handle) =>
    sockets.set(process, { ...sockets.get(process), [name]: new SharedSocket(port, handle) }),
  );
  const freed = nextOf(link, 'released', 'gone');
  send(link, { type: 'prepared' });
  if ((await freed) === 'released') return sockets;
  // Some may be missing, so all are opened anew.
  await Promise.all(
    [...sockets.values()].flatMap((one) => Object.values(one).map((socket) => socket.close())),
  );
  return new Map();
}

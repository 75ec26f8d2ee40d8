// Reads how many connections wait in the accept queues of listening sockets. Linux lists those sockets first in its
// tables, so this takes well under a millisecond, while a whole table takes up to a second during a surge.
import { closeSync, openSync, readSync } from 'node:fs';
import { isIPv6 } from 'node:net';
import type { SharedSocket } from './shared-port.ts';

const LISTEN = '0A';
/** The kernel formats only as many rows as a read asks for. */
const chunk = Buffer.alloc(512);

/** 0 for a socket that is closed, or that the system does not list. */
export function queueLengthOf(socket: Pick<SharedSocket, 'host' | 'inode'>): number {
  const inode = String(socket.inode);
  if (inode === '0') return 0;
  try {
    for (const row of rowsOf(isIPv6(socket.host) ? '/proc/net/tcp6' : '/proc/net/tcp')) {
      // The columns are described in the kernel's Documentation/networking/proc_net_tcp.rst.
      const { 3: state, 4: queues = '', 9: listed } = row.trim().split(/ +/);
      if (listed === inode) return Number.parseInt(queues.slice(queues.indexOf(':') + 1), 16);
      if (state !== LISTEN && state !== 'st') break;
    }
  } catch {
    // Without /proc, the queue counts as empty.
  }
  return 0;
}

function* rowsOf(path: string): Generator<string> {
  const fd = openSync(path, 'r');
  try {
    let rest = '';
    for (let bytes = readSync(fd, chunk); bytes > 0; bytes = readSync(fd, chunk)) {
      const rows = (rest + chunk.toString('latin1', 0, bytes)).split('\n');
      rest = rows.pop() ?? '';
      yield* rows;
    }
  } finally {
    closeSync(fd);
  }
}

// Runs beside each workerd. Arguments: its PID, and the descriptors of its listening sockets. Standard input comes from
// the starter: data announces a drain, and its end means that the starter is gone, so nobody else would stop workerd.
import { createServer } from 'node:net';
import { commandOf } from './process-table.ts';

const pid = Number(process.argv[2]);
const listeners = process.argv.slice(3).map(Number);

// systemd signals every process of a service.
for (const signal of ['SIGTERM', 'SIGHUP', 'SIGUSR2']) process.on(signal, () => {});

// A draining workerd stops accepting, but keeps a listener open until its last connection ends. New clients would wait
// in the accept queue for the whole drain instead of failing over.
process.stdin.once('data', () => {
  for (const fd of listeners) {
    createServer((socket) => socket.on('error', () => {}).resetAndDestroy()).listen({ fd });
  }
});

process.stdin.on('close', () => {
  // The number may be somebody else's by now.
  if (commandOf(pid)?.includes('workerd')) process.kill(pid, 'SIGKILL');
  process.exit();
});

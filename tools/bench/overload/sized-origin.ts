// The overload lab's origin, as a process. `/BYTES/DELAY_MS/NAME` is a cacheable response of that size and latency.
// Over IPC it sends its port, and then the request count in reply to each message.
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';

const body = Buffer.alloc(32 * 1024 * 1024, 'x');

let requests = 0;
const server = createServer({ keepAliveTimeout: 0 }, ({ url = '' }, response) => {
  if (url === '/health') return void response.end();
  requests++;
  const [, bytes = 0, delayMs = 0] = url.replace('/pass', '').split('/').map(Number);
  response.setHeader('cache-control', 'max-age=86400');
  setTimeout(() => response.end(body.subarray(0, bytes)), delayMs);
});
server.listen({ port: 0, host: '127.0.0.1', backlog: 4_096 }, () => {
  process.send?.({ port: (server.address() as AddressInfo).port });
});
process.on('message', () => process.send?.({ requests }));
process.on('disconnect', () => process.exit());

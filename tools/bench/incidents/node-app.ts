// The Node application of the incidents lab. It prints the id of each visit that arrives, takes its behavior over IPC,
// and shuts down gracefully on SIGTERM.
import { createServer, type ServerResponse } from 'node:http';

/** Without any field, the application is healthy. */
export interface Behavior {
  readonly status?: number;
  readonly delayMs?: number;
  /** A POST is read, and then its connection is closed without a response. */
  readonly dropsPosts?: boolean;
  /** Probes get the healthy response. */
  readonly passesProbes?: boolean;
  /** Everybody but this User-Agent gets the healthy response. */
  readonly onlyFor?: string;
  /** So does every URL but this one. */
  readonly onlyAt?: string;
}

const [name = '', port, program] = process.argv.slice(2);
let behavior: Behavior = {};

/** Sends events for that long, and then a last one. */
function stream(response: ServerResponse, type: string, forMs: number): void {
  response.writeHead(200, { 'Content-Type': type, 'Cache-Control': 'no-store' });
  const timer = setInterval(() => response.write('data: more\n\n'), 50);
  setTimeout(() => {
    clearInterval(timer);
    response.end('data: end\n\n');
  }, forMs);
}

const server = createServer((request, response) => {
  const { accept = '', 'x-stream-ms': streamMs } = request.headers;
  if (streamMs) return stream(response, accept, Number(streamMs));
  const { 'x-visit': visit, 'user-agent': agent } = request.headers;
  if (visit) console.log(visit);
  let bytes = 0;
  request.on('data', (chunk: Buffer) => {
    bytes += chunk.length;
  });
  request.on('end', () => {
    if (behavior.dropsPosts && request.method === 'POST') return void request.socket.destroy();
    const { passesProbes, onlyFor = agent, onlyAt = request.url } = behavior;
    const isSpared = (passesProbes && !visit) || onlyFor !== agent || onlyAt !== request.url;
    const { status = 200, delayMs = 20 } = isSpared ? {} : behavior;
    setTimeout(() => {
      response.statusCode = status;
      response.setHeader('Cache-Control', 'no-store');
      if (!server.listening) response.setHeader('Connection', 'close');
      response.end(`${name} ${bytes}`);
    }, delayMs);
  });
});

if (program === 'socket.io') {
  const { Server } = await import('socket.io');
  new Server(server).on('connection', (socket) =>
    socket.on('say', (id: string, acknowledge: (server: string) => void) => {
      console.log(id);
      acknowledge(name);
    }),
  );
  // A held poll would delay a graceful shutdown until its next ping.
  process.on('SIGTERM', () => server.closeAllConnections());
}

process.on('message', (next: Behavior) => {
  behavior = next;
});
// It listens only when told to, so that the length of an outage does not depend on how fast Node starts.
process.once('message', () => server.listen(Number(port), '127.0.0.1', () => process.send?.('listening')));
process.on('SIGTERM', () => server.close(() => process.exit()));
process.on('disconnect', () => process.exit());

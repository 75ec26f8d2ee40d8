// Node's HTTP client and server for the supervisor. An `import` of node:http reads all its exports, and with them loads
// the whole implementation of `fetch` and WebSocket: 10 MB that `require` saves.
import { createRequire } from 'node:module';

export const { createServer, request } = createRequire(import.meta.url)(
  'node:http',
) as typeof import('node:http');

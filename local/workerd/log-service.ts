// The service to which the workerd processes send the lines of the access log (worker/telemetry/batched-lines.ts).
import { text } from 'node:stream/consumers';
import { type LoopbackService, serveOnLoopback } from '../support/http.ts';

export const startLogService = (onLine: (line: string) => void): Promise<LoopbackService> =>
  serveOnLoopback(async (request, response) => {
    const dropped = Number(request.headers['roundel-dropped']);
    if (dropped > 0) onLine(`roundel: the access log has fallen behind; ${dropped} lines were dropped`);
    for (const line of (await text(request).catch(() => '')).split('\n')) if (line !== '') onLine(line);
    response.writeHead(204).end();
  });

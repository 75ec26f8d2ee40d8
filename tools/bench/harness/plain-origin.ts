// The cheapest possible origin: it responds to every request head with the same bytes, so that it never limits a round.
// It is a process of its own. Over IPC it sends its port, and on request the number of requests it has received. Its
// arguments are the Cache-Control header ("no-store"), the body's size (1 KiB) and further header lines.
import { createServer } from 'node:net';
import { BODY_BYTES } from './sample-site.ts';

const [cacheControl = 'no-store', bodyBytes = BODY_BYTES, ...lines] = process.argv.slice(2);
const HEAD = [
  'HTTP/1.1 200 OK',
  'Content-Type: text/plain; charset=utf-8',
  `Cache-Control: ${cacheControl}`,
  `Content-Length: ${bodyBytes}`,
  ...lines,
];
const RESPONSE = Buffer.from(`${HEAD.join('\r\n')}\r\n\r\n${'x'.repeat(Number(bodyBytes))}`, 'latin1');
const HEAD_END = '\r\n\r\n';

let requests = 0;
const server = createServer({ noDelay: true }, (socket) => {
  let unread = '';
  socket.setEncoding('latin1').on('data', (data: string) => {
    unread += data;
    for (let end = unread.indexOf(HEAD_END); end !== -1; end = unread.indexOf(HEAD_END)) {
      unread = unread.slice(end + HEAD_END.length);
      requests++;
      socket.write(RESPONSE);
    }
  });
  socket.on('error', () => {});
});
server.listen(0, '127.0.0.1', () => {
  const address = server.address();
  if (address !== null && typeof address === 'object') process.send?.({ port: address.port });
});
process.on('message', () => process.send?.({ requests }));
process.on('disconnect', () => process.exit());

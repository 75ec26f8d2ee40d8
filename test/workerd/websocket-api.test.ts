// The relay in socket-websocket.ts cannot bound a slow client. If this fails after an upgrade, see whether it can.
// @module-tag slow
import { expect, it } from 'vitest';

it("the runtime's WebSocket shows nothing of the peer's progress", () => {
  const { 0: peer, 1: socket } = new WebSocketPair();
  socket.accept();
  expect(socket.send('unread')).toBeUndefined();
  const members = [...Object.keys(socket), ...Object.keys(WebSocket.prototype)];
  expect(
    members
      .filter((name) => /^[a-z]/.test(name))
      .sort()
      .join(' '),
  ).toBe(
    'accept binaryType close deserializeAttachment extensions protocol readyState send serializeAttachment url',
  );
  expect('WebSocketStream' in globalThis).toBe(false);
  peer.accept();
  socket.close();
});

// The reader of watches, on every way to split a stream into two chunks.
import { expect, it } from 'vitest';
import { eventsIn } from '../../../local/admin/key-value/event-stream.ts';

it.each(['\n', '\r\n'])('reads events, and ids without one, with the line end %j', async (end) => {
  const text = 'id: 1\n\n: alive\n\nevent: put\ndata: {"key":"ä"}\n\nevent: gone\ndata: {}\nid: 2\n\nid: 3\n';
  const bytes = new TextEncoder().encode(text.replaceAll('\n', end));
  for (let at = 0; at < bytes.length; at++) {
    const events = [];
    const body = ReadableStream.from([bytes.slice(0, at), bytes.slice(at)]);
    for await (const event of eventsIn(new Response(body))) events.push(event);
    // The last block is incomplete, so its id must not count.
    expect(events).toEqual([
      { type: null, data: {}, id: '1' },
      { type: 'put', data: { key: 'ä' }, id: null },
      { type: 'gone', data: {}, id: '2' },
    ]);
  }
});

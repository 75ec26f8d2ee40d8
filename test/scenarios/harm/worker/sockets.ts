// Replaces `cloudflare:sockets`. A busy server still accepts connections. A request is passed on to the global `fetch`,
// and must be written in one piece.
import type { ConnectProbeResult } from '../../../../core/http/origins/connect-probe.ts';

/** The servers are in another bundle, so they are reached through the global object. */
export interface Network {
  portOf(server: string): ConnectProbeResult;
}

export function connect({ hostname }: { readonly hostname: string }) {
  const port = (globalThis as unknown as Network).portOf(hostname);
  const { readable, writable } = new IdentityTransformStream();
  const writer = writable.getWriter();
  const respond = (request: Uint8Array): void =>
    void exchange(hostname, new TextDecoder().decode(request), writer).catch(close);
  const close = (): Promise<void> => writer.close().catch(() => {});
  return {
    opened: new Promise<void>((resolve, reject) => {
      if (port === 'open') resolve();
      if (port === 'closed') reject(new Error('proxy request failed'));
    }),
    closed: new Promise(() => {}),
    readable,
    writable: new WritableStream({ write: respond }),
    close,
  };
}

async function exchange(server: string, request: string, writer: WritableStreamDefaultWriter): Promise<void> {
  const [, method = '', target] = /^(\S+) (\S+)/.exec(request) ?? [];
  const cookie = /^cookie: (.*)/im.exec(request)?.[1] ?? '';
  const response = await fetch(`http://${server}${target}`, { method, headers: { cookie } });
  const lines = [...response.headers].map(([name, value]) => `${name}: ${value}\r\n`);
  const isStream = response.headers.get('content-type') === 'text/event-stream';
  const text = `HTTP/1.1 ${response.status} \r\n${lines.join('')}\r\n${isStream ? '' : await response.text()}`;
  await writer.write(new TextEncoder().encode(text));
  if (!isStream) return;
  for await (const event of response.body ?? []) await writer.write(event);
  await writer.close();
}

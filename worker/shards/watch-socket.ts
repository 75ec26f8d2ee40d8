// Opens the WebSocket from the edge to one shard replica, over which the replica sends the changes that a key-value
// watch follows.
import type { ShardGroup } from '../../durable-objects/interfaces/directory.ts';
import type { ShardCaller } from './shard-call.ts';

const CONNECT_MS = 3_000;

/** The part of a Durable Object's stub that opens a WebSocket. */
interface Fetcher {
  fetch(
    url: string,
    init: object,
  ): Promise<{ readonly webSocket: (WebSocket & { accept(): void }) | null; text(): Promise<string> }>;
}

/** Rejects if the replica refuses, or does not respond in time. */
export async function watchSocket(
  caller: Pick<ShardCaller, 'callReplica'>,
  group: ShardGroup,
  replica: number,
): Promise<WebSocket> {
  let isLate = false;
  const connecting = caller.callReplica(group, replica, CONNECT_MS, async (stub, to) => {
    const url = `https://member/?to=${encodeURIComponent(JSON.stringify(to))}`;
    const response = await (stub as unknown as Fetcher).fetch(url, { headers: { upgrade: 'websocket' } });
    const { webSocket } = response;
    if (webSocket === null) throw new Error(await response.text());
    webSocket.accept();
    if (isLate) webSocket.close();
    return webSocket;
  });
  try {
    return await connecting;
  } catch (error) {
    isLate = true;
    throw error;
  }
}

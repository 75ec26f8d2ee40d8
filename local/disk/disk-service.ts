// The service by which the Worker learns about the state's disk, which workerd cannot measure: the free space for a resize
// (durable-objects/directory/host-disk.ts), and a replica's limit (durable-objects/shard-replica/replication/disk-allowance.ts).
// At `/room`, the Worker (worker/isolate/disk-room.ts) and the successor in a restart ask for space on a full disk.
import { type LoopbackService, serveOnLoopback } from '../support/http.ts';
import type { MeasuredDisk } from '../support/measure-disk.ts';
import { sentenceOf } from '../support/start-error.ts';
import { callEdge } from '../workerd/call-edge.ts';
import type { DiskKeeper } from './disk-keeper.ts';

const REPLICA = /^\/replica\?id=([0-9a-f]{64})&replicas=(\d+)&wanted=(\d+)&used=(\d+)$/;
const REFUSAL = /^\/refusal\?id=([0-9a-f]{64})$/;

export type DiskServiceAddress = Pick<LoopbackService, 'address' | 'key'>;

/** Never rejects. */
export async function askForRoom({ address, key }: DiskServiceAddress): Promise<void> {
  const [host = '', port] = address.split(':');
  await callEdge({ host, port: Number(port), path: '/room', headers: { Authorization: key } }).catch(
    () => {},
  );
}

/** Without `keeper`, replicas have no limit. */
export const serveDiskSpace = (
  measure: () => Promise<MeasuredDisk>,
  keeper?: Pick<DiskKeeper, 'allowance' | 'makeRoomIfFull' | 'recordRefusal'>,
): Promise<LoopbackService> =>
  serveOnLoopback(async ({ url = '' }, response) => {
    if (url === '/room') {
      await keeper?.makeRoomIfFull();
      return void response.writeHead(204).end();
    }
    const [, refuser] = REFUSAL.exec(url) ?? [];
    if (refuser !== undefined) {
      await keeper?.recordRefusal(refuser);
      return void response.writeHead(204).end();
    }
    const [, id, replicas, wanted, used] = REPLICA.exec(url) ?? [];
    try {
      const body =
        id === undefined
          ? await measure()
          : { bytesMax: await keeper?.allowance(id, Number(replicas), Number(wanted), Number(used)) };
      response.end(JSON.stringify(body));
    } catch (error) {
      response.writeHead(500).end(sentenceOf(error));
    }
  });

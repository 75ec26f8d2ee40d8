// The process of the Cloudflare emulator: `node run.ts '{"edges": 1, …}'`. It takes commands over IPC and exits with
// its parent.
import { type BoundWorker, openBoundWorker } from './bound-worker-cache.ts';
import { type DataCenter, openDataCenter } from './data-center.ts';
import { createNameTable } from './name-table.ts';
import type { Order, Reply, StartArguments } from './orders.ts';

const { edges, behaviour } = JSON.parse(process.argv[2] ?? '') as StartArguments;
const log: string[] = [];
const names = createNameTable(behaviour.addressesAllowed);
const centers: DataCenter[] = [];
const boundWorkers: BoundWorker[] = [];
for (let edge = 0; edge < edges; edge++) {
  centers.push(await openDataCenter(edge, { behaviour, names, log: (line) => log.push(line) }));
}

const reply = (message: Reply) => process.send?.(message);

function follow(order: Order): void {
  if (order.type === 'name') names.set(order.name, order.record);
  else if (order.type === 'leadTo') {
    for (const [edge, port] of order.workerPorts.entries()) centers[edge]?.leadTo(port);
  } else if (order.type === 'forgetResponses') {
    for (const cache of [...centers, ...boundWorkers]) cache.forgetResponses();
  }
}

async function replyTo(order: Order): Promise<Reply> {
  if (order.type === 'bind') {
    const worker = await openBoundWorker(order.port);
    boundWorkers.push(worker);
    return { port: worker.port };
  }
  follow(order);
  return { log: order.type === 'log' ? log : [] };
}

process.on('disconnect', () => process.exit());
// Replies must keep the order of their orders.
let previous: Promise<unknown> = Promise.resolve();
process.on('message', (order: Order) => {
  previous = previous.then(() => replyTo(order)).then(reply);
});
reply({ ports: centers.map(({ door, outbound, caches }) => ({ door, outbound, caches })) });

// The process of the Cloudflare emulator: `node run.ts '{"edges": 1, …}'`. It takes commands over IPC and exits with
// its parent.
import { type BoundWorker, openBoundWorker } from './bound-worker-cache.ts';
import { type DataCenter, openDataCenter } from './data-center.ts';
import type { EmulatorCommand, Reply, StartArguments } from './messages.ts';
import { createNameTable } from './name-table.ts';

const { edges, behaviour } = JSON.parse(process.argv[2] ?? '') as StartArguments;
const log: string[] = [];
const names = createNameTable(behaviour.addressesAllowed);
const centers: DataCenter[] = [];
const boundWorkers: BoundWorker[] = [];
for (let edge = 0; edge < edges; edge++) {
  centers.push(await openDataCenter(edge, { behaviour, names, log: (line) => log.push(line) }));
}

const reply = (message: Reply) => process.send?.(message);

function execute(command: EmulatorCommand): void {
  if (command.type === 'name') names.set(command.name, command.record);
  else if (command.type === 'leadTo') {
    for (const [edge, port] of command.workerPorts.entries()) centers[edge]?.leadTo(port);
  } else if (command.type === 'forgetResponses') {
    for (const cache of [...centers, ...boundWorkers]) cache.forgetResponses();
  }
}

async function replyTo(command: EmulatorCommand): Promise<Reply> {
  if (command.type === 'bind') {
    const worker = await openBoundWorker(command.port);
    boundWorkers.push(worker);
    return { port: worker.port };
  }
  execute(command);
  return { log: command.type === 'log' ? log : [] };
}

process.on('disconnect', () => process.exit());
// Replies must be in the order of their commands.
let previous: Promise<unknown> = Promise.resolve();
process.on('message', (command: EmulatorCommand) => {
  previous = previous.then(() => replyTo(command)).then(reply);
});
reply({ ports: centers.map(({ door, outbound, caches }) => ({ door, outbound, caches })) });

// The hot-keys lab: Redis clients that all write one key, beside the same clients with a key each. RESP connections reach
// one isolate; REST requests to several processes reach several.

import { Agent, request } from 'node:http';
import { json } from 'node:stream/consumers';
import { Redis } from 'ioredis';
import type { EdgeProcess } from '../harness/edge-process.ts';
import type { LabOptions, LabReport } from '../harness/lab.ts';
import { onTestbed, type Testbed } from '../harness/testbed.ts';
import { type NumberRow, row } from '../report/number-row.ts';
import { figuresText } from '../report/numbers-table.ts';
import { median } from '../support/statistics.ts';

export type HotKeysReport = LabReport<'hot-keys'>;

type Command = [name: string, ...args: string[]];

/** Several commands are a transaction. Rejects if one fails. */
type Client = (commands: readonly Command[]) => Promise<unknown>;

const CLIENTS = 50;
const NAMESPACE = 'hot';
const GOAL = 0.7;
const PLAN = { quick: { rounds: 1, roundMs: 500 }, whole: { rounds: 5, roundMs: 1_000 } };
const SETUPS = [
  ['RESP', 1],
  ['REST', 1],
  ['REST', 3],
] as const;
const SCRIPT = "local n = redis.call('INCR', KEYS[1]) redis.call('PEXPIRE', KEYS[1], ARGV[1]) return n";

const WORKLOADS: Readonly<Record<string, (key: string) => Command[]>> = {
  HINCRBY: (key) => [['HINCRBY', `${key}-hash`, 'views', '1']],
  'MULTI INCR EXPIRE': (key) => [
    ['INCR', key],
    ['EXPIRE', key, '3600'],
  ],
  // The workload before has made its keys.
  EXPIRE: (key) => [['EXPIRE', key, '3600']],
  EVAL: (key) => [['EVAL', SCRIPT, '1', key, '3600000']],
};

export function runHotKeys(options: LabOptions): Promise<HotKeysReport> {
  const { rounds, roundMs } = options.quick ? PLAN.quick : PLAN.whole;
  return onTestbed('hot-keys', options, async (bed) => {
    const numbers: NumberRow[] = [];
    for (const [protocol, processes] of SETUPS) {
      const edge = await bed.edge({ redis: true, processes });
      const clients = Array.from({ length: CLIENTS }, () =>
        (protocol === 'RESP' ? respClient : restClient)(bed, edge),
      );
      for (const [name, commandsOf] of Object.entries(WORKLOADS)) {
        const figure = `${name}, ${protocol}, ${processes === 1 ? 'one process' : `${processes} processes`}`;
        bed.progress(figure);
        const pairs: (readonly [apart: Round, shared: Round])[] = [];
        for (let i = 0; i <= rounds; i++) {
          const apart = await round(clients, roundMs, (client) => commandsOf(`own-${client}`));
          pairs.push([apart, await round(clients, roundMs, () => commandsOf('shared'))]);
        }
        // The first pair warms up.
        const counted = pairs.slice(1);
        const ratio = median(counted.map(([apart, shared]) => shared.perSecond / apart.perSecond));
        numbers.push(
          row(`${figure}: one key`, median(counted.map(([, shared]) => shared.perSecond)), '/s'),
          row(`${figure}: against ${CLIENTS} keys`, ratio, '×', '≥', GOAL),
          row(`${figure}: slowest`, Math.max(...counted.map(([, shared]) => shared.slowestMs)), 'ms'),
        );
      }
      await bed.stop();
    }
    return { numbers };
  });
}

interface Round {
  readonly perSecond: number;
  readonly slowestMs: number;
}

async function round(
  clients: readonly Client[],
  roundMs: number,
  commandsOf: (client: number) => Command[],
): Promise<Round> {
  const startedAt = performance.now();
  let [count, slowestMs] = [0, 0];
  await Promise.all(
    clients.map(async (client, i) => {
      for (let at = performance.now(); at < startedAt + roundMs; at = performance.now()) {
        await client(commandsOf(i));
        count++;
        slowestMs = Math.max(slowestMs, performance.now() - at);
      }
    }),
  );
  return { perSecond: (1_000 * count) / (performance.now() - startedAt), slowestMs };
}

function respClient(bed: Testbed, edge: EdgeProcess): Client {
  const redis = new Redis({ port: edge.redisPort ?? 0, username: NAMESPACE, password: edge.token });
  bed.keep({ stop: () => redis.disconnect() });
  return async (commands) => {
    const [first] = commands;
    if (first && commands.length === 1) return redis.call(...first);
    const replies = await redis
      .multi(commands.map(([name, ...args]) => [name.toLowerCase(), ...args]))
      .exec();
    if (!replies?.every(([error]) => error === null)) throw new Error(`A transaction failed: ${replies}`);
    return replies;
  };
}

/** Each client has its own connection, which stays with one process. */
function restClient(bed: Testbed, edge: EdgeProcess): Client {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  bed.keep({ stop: () => agent.destroy() });
  const options = { agent, method: 'POST', headers: { authorization: `Bearer ${edge.token}` } };
  return async (commands) => {
    const [path, body] = commands.length === 1 ? ['', commands[0]] : ['/multi-exec', commands];
    const replies = await new Promise((resolve, reject) => {
      request(`${edge.url}/_roundel/redis/${NAMESPACE}${path}`, options, (response) =>
        resolve(json(response)),
      )
        .on('error', reject)
        .end(JSON.stringify(body));
    });
    if ([replies].flat().every((reply) => 'result' in (reply as object))) return replies;
    throw new Error(`A command failed: ${JSON.stringify(replies)}`);
  };
}

export const hotKeysTable = (report: HotKeysReport): string =>
  figuresText(`Hot keys: ${CLIENTS} Redis clients in a closed loop; one shard of three replicas.`, report);

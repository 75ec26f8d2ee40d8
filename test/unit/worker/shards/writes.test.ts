// An edge's writes at a primary that lacks their chunks, or runs an older release.
import { expect, it } from 'vitest';
import { seededRandom } from '../../../../core/random.ts';
import { LINEARIZABLE } from '../../../../core/replication/client/read-level.ts';
import { kvEntryKey } from '../../../../core/sharding/entry-key.ts';
import type { ShardMap } from '../../../../durable-objects/interfaces/directory.ts';
import type {
  BatchRequest,
  SharedCallOp,
  SharedCallRequest,
} from '../../../../durable-objects/interfaces/shard-replica.ts';
import { sleep } from '../../../../runtime/waiting.ts';
import type { KvOp } from '../../../../worker/shards/kv-client.ts';
import { createShardClients, type ShardClients } from '../../../../worker/shards/shard-clients.ts';
import { INLINE_BODY_BYTES } from '../../../../worker/shards/staging.ts';

type Write = Extract<KvOp, { type: 'write' }>['command'];

const KEY = kvEntryKey('ns', 'k');
const MAP = {
  epoch: 1,
  groups: [{ shard: 0, groupId: 'g', members: ['a', 'b', 'c'].map((name) => ({ name })) }],
  slots: Array(1024).fill(0),
} as unknown as ShardMap;
const PUT: Write = {
  type: 'put',
  key: KEY,
  meta: '{}',
  body: new Uint8Array(1),
  condition: null,
  ttlMs: null,
  tags: [],
};
const LARGE: Write = { ...PUT, body: new Uint8Array(INLINE_BODY_BYTES + 1) };
const DONE = { type: 'result', result: { type: 'done' }, bookmark: { view: 0, op: 1 } };
const MISSING = { type: 'not-ready', reason: 'chunks-missing' };
const OVERLOADED = { type: 'overloaded' };
const DEPOSED = { type: 'deposed', view: 1, primary: 1 };
const STAGED = { type: 'staged' };

function clientOf(replica: object, sharesThread = false): ShardClients {
  let requests = 0;
  return createShardClients({
    namespace: { idFromName: (name) => ({ name }), get: () => replica },
    sharesThread,
    now: () => 0,
    random: seededRandom(1),
    waitUntil: () => {},
    nextTurn: () => sleep(0),
    newRequestId: () => `r${++requests}`,
    observeVersions: () => {},
    header: () => ({ mapEpoch: 1, configVersion: 1, healthEpoch: 1 }),
  });
}

const WAYS = {
  alone: (client: ShardClients, command: Write) => client.kv.write(MAP, KEY, '', command),
  'in a batch': async (client: ShardClients, command: Write) =>
    (await client.kv.batch(MAP, [{ type: 'write', reqId: 'r', command }], LINEARIZABLE)).outcomes[0],
};

const CASES: [string, object[], string][] = [
  ['a deposed primary, then staging fails', [STAGED, DEPOSED, MISSING, OVERLOADED], 'outcome-unknown'],
  ['a deposed primary, then a refusal', [STAGED, DEPOSED, MISSING, STAGED, OVERLOADED], 'outcome-unknown'],
  ['a part that was done', [STAGED, { ...MISSING, isPartlyDone: true }, OVERLOADED], 'outcome-unknown'],
  ['refusals alone', [STAGED, MISSING, STAGED, OVERLOADED], 'unavailable'],
  ['chunks that never stay', [STAGED, MISSING, STAGED, MISSING, STAGED, MISSING], 'unavailable'],
];

for (const [way, write] of Object.entries(WAYS)) {
  it.each(CASES)(`a large write ${way} after %s`, async (_, script, type) => {
    const replies = [...script];
    const requestIds = new Set<string>();
    const next = async () => replies.shift();
    const gathered = ({ ops }: SharedCallRequest) => {
      for (const op of ops) if (op.type === 'command') requestIds.add(op.reqId);
      return next();
    };
    expect(await write(clientOf({ stage: next, kvBatch: next, gathered }), LARGE)).toMatchObject({ type });
    expect([replies, requestIds.size]).toEqual([[], way === 'alone' ? 1 : 0]);
  });
}

/** 0.1.0 understands the protocols up to 3. */
function olderPrimary() {
  const calls: (readonly (SharedCallOp | BatchRequest['ops'][number])[])[] = [];
  const serve =
    (type: string) =>
    async ({ header, ops }: SharedCallRequest | BatchRequest) => {
      if (header.protocol > 3) return { type: 'unknown-protocol' };
      calls.push(ops);
      return { type, outcomes: ops.map(() => DONE) };
    };
  return { calls, client: clientOf({ gathered: serve('gathered'), kvBatch: serve('outcomes') }) };
}

const NEWER: Write[] = [
  { ...PUT, ttlMs: 'keep' },
  { ...PUT, ttlMs: 1, hold: true },
  { type: 'touch', key: KEY, condition: null, ttlMs: 1 },
];

it.each(Object.entries(WAYS))(
  'a primary of 0.1.0 gets no command %s that it cannot apply',
  async (_, write) => {
    const { calls, client } = olderPrimary();
    for (const command of NEWER) {
      expect(await write(client, command)).toEqual({
        type: 'unavailable',
        detail: expect.stringContaining('protocol'),
      });
    }
    expect(await write(client, PUT)).toMatchObject({ type: 'result' });
    expect(calls).toHaveLength(1);
  },
);

it('writes that share a call with a newer command still reach a primary of 0.1.0', async () => {
  const { calls, client } = olderPrimary();
  const commands = [PUT, ...NEWER, PUT, { type: 'atomic', writes: [] } as const, PUT];
  const outcomes = await Promise.all(commands.map((command) => client.kv.write(MAP, KEY, '', command)));
  expect(outcomes.map(({ type }) => type)).toEqual(
    commands.map((c) => (c === PUT ? 'result' : 'unavailable')),
  );
  expect(calls.flat()).toHaveLength(3);
  expect(calls.length).toBeLessThan(3);
});

it.each([
  [true, 3],
  [false, 1],
])(
  'with shards on the same thread (%s), stages 12 MiB in %i turns of the event loop',
  async (sharesThread, turns) => {
    let turn = 0;
    const seen = new Set<number>();
    const stage = async () => {
      if (!seen.has(turn)) setTimeout(() => turn++, 0);
      seen.add(turn);
      return STAGED;
    };
    const client = clientOf({ stage, kvBatch: async () => OVERLOADED }, sharesThread);
    await WAYS['in a batch'](client, { ...PUT, body: new Uint8Array(12 * 1024 * 1024) });
    expect(seen.size).toBe(turns);
  },
);

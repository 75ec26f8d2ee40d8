// The torture lab's scenario `resizing`: transfers, counters, locks, plain reads and writes and a watch, while the
// shards go 1 → 4 → 2 → 1 repeatedly and the product is killed. Everything is checked against the responses that the
// clients received.
import { seededRandom } from '../../../core/random.ts';
import { startEdgeProcess } from '../harness/edge-process.ts';
import { KnownEntries } from '../harness/known-entries.ts';
import type { LabOptions } from '../harness/lab.ts';
import { NamespaceMirror } from '../harness/namespace-mirror.ts';
import { removeFolder, temporaryFolder } from '../harness/temporary-folder.ts';
import { type NumberRow, row } from '../report/number-row.ts';
import { pause } from '../support/until.ts';
import { BANK, Bank } from './bank.ts';
import { checkLinearizability, missing, wronglyMirrored } from './final-checks.ts';
import { Killer } from './killer.ts';
import { runClient } from './kv-client.ts';
import { runLockClient } from './lock-client.ts';
import { runLockHolder } from './lock-holder.ts';
import { LockRecord } from './lock-record.ts';
import { RecordedHistory } from './recorded-history.ts';
import { Clients, KINDS } from './resizing-clients.ts';

export interface ResizingFigures {
  readonly resizes: number;
  readonly killsByPhase: Readonly<Record<string, number>>;
  /** Ten at most. */
  readonly violations: readonly string[];
  readonly numbers: readonly NumberRow[];
}

/** Without warming, the empty cache would move too fast for a kill to hit that phase. */
const config = { shards: { count: 1, cache: { warmSeconds: 1 } } };
/** Several pages of entries, so that a kill can interrupt the copy. */
const IDLE_ENTRIES = 1_000;
/** The watch restarts with each resize, so a single comparison at the end would show little. */
const KILLS_PER_CHECK = 4;
/** After this many resizes, the shards have had each count. */
const RESIZES_MIN = 3;
const PAUSE_MS = 50;

export async function runResizing({ seed, progress }: LabOptions, kills: number): Promise<ResizingFigures> {
  const random = seededRandom(seed);
  const stateDir = temporaryFolder('torture');
  const start = () => startEdgeProcess({ stateDir, config, redis: true });
  const clients = new Clients(
    () => random.next(),
    (line) => progress(`torture: ${line}`),
  );
  const [bank, killer, idleEntries] = [
    new Bank(clients),
    new Killer(clients, start),
    new KnownEntries(IDLE_ENTRIES),
  ];
  const [locks, history, acknowledged] = [new LockRecord(), new RecordedHistory(), new Map<string, string>()];
  const parts = {
    random: clients.random,
    isOver: () => clients.isOver,
    target: () => clients.edge?.api ?? null,
  };
  const mirror = new NamespaceMirror({ namespace: BANK, target: parts.target });
  const running: Promise<void>[] = [];
  let checks = 0;
  const check = () =>
    clients.whilePaused(async () => {
      await bank.check();
      const wrong = await clients.retry('a listing', ({ api }) => wronglyMirrored(mirror, BANK, api));
      if (wrong > 0)
        clients.recordViolation(
          'watches',
          `the watch has ${wrong} entries wrong after ${killer.killed} kills`,
        );
      checks += 1;
    });
  try {
    clients.edge = await start();
    await bank.open(clients.edge.api);
    await idleEntries.fill(clients.edge.api);
    const throttle = () => pause(PAUSE_MS);
    running.push(
      bank.run(),
      mirror.follow(),
      ...['c0', 'c1'].map((name) =>
        runClient(name, { ...parts, history, acknowledged, pause: throttle, throttle }),
      ),
      ...['h0', 'h1', 'h2'].map((name) => runLockHolder(name, clients, locks)),
      ...['l0', 'l1'].map((name) =>
        runLockClient(name, { ...parts, record: locks, pause: (ms) => pause(ms + PAUSE_MS) }),
      ),
    );
    try {
      while (killer.killed < kills || killer.resizes < RESIZES_MIN) {
        await killer.resize(kills, async () => {
          if (killer.killed % KILLS_PER_CHECK === 0) await check();
        });
        progress(`torture: ${killer.resizes} resizes, killed ${killer.killed} of ${kills} times`);
      }
      await check();
    } catch (error) {
      clients.recordHang(error);
    }
    clients.isOver = true;
    mirror.stop();
    await Promise.all(running);
    const api = parts.target();
    const lost =
      api === null ? [] : [...(await missing(api, acknowledged)), ...(await idleEntries.wrong(api))];
    for (const key of lost) clients.recordViolation('pairs', `${key} is lost or wrong`);
    const linearizability = await checkLinearizability(history, stateDir);
    if (linearizability !== 'linearizable')
      clients.recordViolation('histories', `the history of the shared keys is ${linearizability}`);
    const [outOfOrder, overlaps] = [locks.outOfOrderFences(), locks.overlaps()];
    if (outOfOrder > 0)
      clients.recordViolation('locks', `${outOfOrder} locks had no higher fence than before`);
    if (overlaps > 0)
      clients.recordViolation('locks', `${overlaps} locks were granted while another client held them`);
    const some = (figure: string, count: number) => row(figure, count, 'count', '≥', 1);
    const { counts } = bank;
    return {
      resizes: killer.resizes,
      killsByPhase: Object.fromEntries(killer.kills),
      violations: clients.violations.slice(0, 10).map(({ text }) => text),
      numbers: [
        row('resizes completed', killer.resizes, 'count', '≥', RESIZES_MIN),
        row('times that workerd was killed', killer.killed, 'count', '≥', kills),
        ...[...killer.kills].map(([phase, count]) => row(`of them in the phase: ${phase}`, count, 'count')),
        some('transfers by atomic batches', counts.httpTransfers),
        some('transfers by WATCH and MULTI', counts.redisTransfers),
        some('reads of all accounts', counts.audits),
        some('increments of counters', counts.increments),
        row('tries with an unknown outcome', clients.unknown, 'count'),
        some('acknowledged batches sent again', counts.repeats),
        some('locks taken', locks.grants.length),
        some('acknowledged writes to keys of their own', acknowledged.size),
        some('comparisons of the watch with a listing', checks),
        ...Object.entries(KINDS).map(([kind, figure]) =>
          row(figure, clients.violations.filter((one) => one.kind === kind).length, 'count', '≤', 0),
        ),
      ],
    };
  } finally {
    clients.isOver = true;
    mirror.stop();
    await clients.edge?.stop();
    removeFolder(stateDir);
  }
}

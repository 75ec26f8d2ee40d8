// What clients of the profile `locks` do. They take locks, are paused, renew and release them, and some continue with a
// lock that they have lost. Others write entries with a TTL, more than the shard has capacity for. And some change the
// two keys of a key group together, or read both in one call.
import type { EntryWrite, Value } from '../../../core/replication/state/commands.ts';
import { kvEntryKey, kvScope } from '../../../core/sharding/entry-key.ts';
import type { Chance } from '../engine/chance.ts';
import type { Session } from './session.ts';
import type { Operate, Workload } from './workload.ts';

const keysOf = (scope: string, names: readonly string[]) => names.map((name) => kvEntryKey(scope, name));

export const LOCKS: readonly string[] = keysOf('locks', ['a', 'b']);
const FILLERS: readonly string[] = keysOf('fill', ['1', '2', '3', '4', '5', '6']);
/** Both always have the same value. */
export const TWINS: readonly string[] = keysOf(kvScope('twins', 'g'), ['1', '2']);

/** Enough capacity for the locks, the twins and what is written when the run heals, but not for all the fillers. */
export const CAPACITY_BYTES = 1_000;
const FILLER_BYTES = 150;

/** What a client holds, or believes to hold. */
interface Held {
  readonly key: string;
  readonly etag: string;
}

export function lockOperations(chance: Chance): Operate {
  const held = new Map<Session, Held>();
  let nextValue = 1;
  const value = (bytes: number): Value => ({
    meta: `w${nextValue++}`,
    body: { type: 'inline', bytes: new Uint8Array(bytes) },
  });
  const drawTtl = (): number =>
    Math.round(chance.pick([chance.between(300, 2_000), chance.between(2_000, 9_000)]));

  const acquire = (session: Session, done: () => void): void => {
    const key = chance.pick(LOCKS);
    const lock = { type: 'put', key, value: value(8), tags: [], hold: true } as const;
    session.write({ ...lock, condition: { type: 'absent' }, ttlMs: drawTtl() }, ({ result }) => {
      if (result?.type === 'stored') held.set(session, { key, etag: result.etag });
      done();
    });
  };

  /** A client that learns that its lock is lost sometimes continues as if nothing had happened. */
  const use = (session: Session, { key, etag }: Held, done: () => void): void => {
    const condition = { type: 'etag', etags: [etag] } as const;
    const command: EntryWrite = chance.hits(0.65)
      ? { type: 'touch', key, condition, ttlMs: drawTtl() }
      : { type: 'delete', key, condition };
    session.write(command, ({ result }) => {
      const isLost = command.type === 'delete' || (result !== null && result.type !== 'touched');
      if (isLost && !chance.hits(0.3)) held.delete(session);
      done();
    });
  };

  const fill = (session: Session, done: () => void): void => {
    const ttlMs = 20_000 + chance.below(20_000);
    const filler = { type: 'put', key: chance.pick(FILLERS), value: value(FILLER_BYTES), tags: [] } as const;
    session.write({ ...filler, condition: null, ttlMs }, () => done());
  };

  const changeTwins = (session: Session, done: () => void): void => {
    const both = value(8);
    const writes = TWINS.map((key): EntryWrite => {
      return { type: 'put', key, value: both, condition: null, ttlMs: null, tags: [] };
    });
    // A condition of the second one that mostly fails.
    const [first, second] = writes as [EntryWrite, EntryWrite];
    const isRefused = chance.hits(0.3);
    const unlikely = { ...second, condition: { type: 'absent' } } as EntryWrite;
    session.write({ type: 'atomic', writes: [first, isRefused ? unlikely : second] }, () => done());
  };

  return (session: Session, workload: Workload, done): void => {
    const mine = held.get(session);
    const drawn = workload.isReadOnly() ? 0 : chance.next();
    if (drawn < 0.2) session.readTogether(TWINS, done);
    else if (drawn < 0.35) changeTwins(session, done);
    else if (drawn < 0.6) fill(session, done);
    else if (mine === undefined) acquire(session, done);
    else if (chance.hits(0.25)) workload.later(chance.between(200, 6_000), done);
    else use(session, mine, done);
  };
}

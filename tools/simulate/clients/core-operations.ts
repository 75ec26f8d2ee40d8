// What clients of the profile `core` do: key-value commands on a few hot keys and many others. Every value is unique.
// Some commands have conditions from what was seen, some a time to live, some are in chunks, some share a call. Now
// and then there is a purge. Reads use every level.

import type { ReadLevel } from '../../../core/replication/state/client-requests.ts';
import type { Command, Condition, EntryWrite, Value } from '../../../core/replication/state/commands.ts';
import type { Chance } from '../engine/chance.ts';
import { COUNTER, COUNTERS, drawKvPurge, KV_KEYS, pickKey, tagOf, tagsOf } from './keys.ts';
import type { Session } from './session.ts';
import { walkEntries } from './walk.ts';
import type { Operate } from './workload.ts';

const HOT_KEYS = 2;
const LEVELS: readonly ReadLevel[] = ['linearizable', 'linearizable', 'session', 'bounded', 'any'];
/** The size that a chunked body claims. Only the removal of a large row makes a sweep due. */
const LARGE_BYTES = 300_000;
const BYTES = new Uint8Array(8);

export function coreOperations(chance: Chance): Operate {
  const etags = new Map<string, string>();
  let nextValue = 1;

  const condition = (key: string): Condition | null => {
    const drawn = chance.next();
    const etag = etags.get(key);
    if (drawn < 0.6) return null;
    if (drawn < 0.75) return { type: 'absent' };
    if (drawn < 0.8 || etag === undefined) return { type: 'exists' };
    return { type: 'etag', etags: [etag] };
  };

  const read = (session: Session, key: string, done: () => void, isReadOnly = false): void => {
    const level = isReadOnly ? 'bounded' : chance.pick(LEVELS);
    const copies = level === 'bounded' && (isReadOnly || chance.hits(0.5));
    if (copies && session.readFromCopy(key, level)) {
      done();
      return;
    }
    session.read(key, { level, lease: 'none', copies }, (reply) => {
      const row = reply?.rows[0];
      if (row !== undefined) etags.set(key, tagOf(row));
      done();
    });
  };

  const write = (session: Session, command: Command, done: () => void): void => {
    session.write(command, ({ result }) => {
      if (result?.type === 'stored' && command.type === 'put') etags.set(command.key, result.etag);
      done();
    });
  };

  const put = (session: Session, key: string, done: () => void): void => {
    const ttlMs = chance.hits(0.15) ? 100 + chance.below(4_000) : null;
    const tags = tagsOf(key);
    const store = (value: Value): void =>
      write(session, { type: 'put', key, value, condition: condition(key), ttlMs, tags }, done);
    const number = nextValue++;
    const meta = `w${number}`;
    if (!chance.hits(0.05)) {
      store({ meta, body: { type: 'inline', bytes: BYTES } });
      return;
    }
    const hash = `chunk-${number}`;
    session.send({ type: 'stage', hash, bytes: BYTES }, (reply) => {
      if (reply?.type === 'staged')
        store({ meta, body: { type: 'chunks', hashes: [hash], bytes: LARGE_BYTES } });
      else done();
    });
  };

  const count = (session: Session, done: () => void): void => {
    const key = chance.pick(COUNTERS);
    const drawn = chance.next();
    if (drawn < 0.3) read(session, key, done);
    else if (drawn < 0.35) write(session, { type: 'delete', key, condition: null }, done);
    else {
      const ttlMs = chance.hits(0.1) ? 500 + chance.below(4_000) : null;
      const by = chance.below(9) - 3;
      write(
        session,
        { type: 'increment', key, by, condition: null, meta: COUNTER, ttlMs, tags: tagsOf(key) },
        done,
      );
    }
  };

  /** Several commands in one call, some on the same key. Each takes effect by itself. */
  const batch = (session: Session, done: () => void): void => {
    const commands = Array.from({ length: 2 + chance.below(3) }, (): Command => {
      const key = pickKey(chance, KV_KEYS, HOT_KEYS);
      const drawn = chance.next();
      if (drawn < 0.2) return { type: 'delete', key, condition: condition(key) };
      if (drawn < 0.4) {
        const counter = chance.pick(COUNTERS);
        const tags = tagsOf(counter);
        return { type: 'increment', key: counter, by: 1, condition: null, meta: COUNTER, ttlMs: null, tags };
      }
      const value: Value = { meta: `w${nextValue++}`, body: { type: 'inline', bytes: BYTES } };
      return { type: 'put', key, value, condition: condition(key), ttlMs: null, tags: tagsOf(key) };
    });
    session.writeAll(commands, () => done());
  };

  /** Several keys in one command: all change or none does. */
  const atomic = (session: Session, done: () => void): void => {
    const first = chance.below(KV_KEYS.length);
    const keys = [first, first + 1 + chance.below(KV_KEYS.length - 1)].map(
      (at) => KV_KEYS[at % KV_KEYS.length] as string,
    );
    const writes = keys.map((key): EntryWrite => {
      if (chance.hits(0.2)) return { type: 'delete', key, condition: condition(key) };
      const value: Value = { meta: `w${nextValue++}`, body: { type: 'inline', bytes: BYTES } };
      return { type: 'put', key, value, condition: condition(key), ttlMs: null, tags: tagsOf(key) };
    });
    write(session, { type: 'atomic', writes }, done);
  };

  return (session, workload, done) => {
    if (workload.isReadOnly()) {
      read(session, chance.pick(KV_KEYS), done, true);
      return;
    }
    if (chance.hits(0.06)) {
      batch(session, done);
      return;
    }
    if (chance.hits(0.05)) {
      atomic(session, done);
      return;
    }
    if (chance.hits(0.04)) {
      walkEntries(session.edge, workload.history, chance, done);
      return;
    }
    if (chance.hits(0.12)) {
      count(session, done);
      return;
    }
    const drawn = chance.next();
    const key = pickKey(chance, KV_KEYS, HOT_KEYS);
    if (drawn < 0.5) read(session, key, done);
    else if (drawn < 0.89) put(session, key, done);
    else if (drawn < 0.98) write(session, { type: 'delete', key, condition: condition(key) }, done);
    else write(session, { type: 'purge', selector: drawKvPurge(chance) }, done);
  };
}

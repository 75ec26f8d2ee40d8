// A walk through the entries of a namespace, step by step, while others write.
import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../../../core/random.ts';
import { kvEntryKey, nameOf } from '../../../../../core/sharding/entry-key.ts';
import { compareTexts } from '../../../../../core/sharding/text-order.ts';
import { put, Solo, text } from '../../../../support/replication/solo.ts';

interface WalkOptions {
  readonly prefix?: string;
  readonly after?: string | null;
  readonly limit?: number;
  readonly bytesMax?: number | null;
}

function walk(group: Solo, { prefix = '', after = null, limit = 100, bytesMax = null }: WalkOptions = {}) {
  const reply = group.request({
    type: 'walk',
    namespace: 'ns',
    prefix,
    after,
    limit,
    eagerBytes: 0,
    bytesMax,
  });
  if (reply?.type !== 'pairs') throw new Error(`No entries, but ${reply?.type}`);
  return { names: reply.rows.map(({ key }) => nameOf(key)).sort(compareTexts), upTo: reply.upTo };
}

const write = (group: Solo, name: string, namespace = 'ns') =>
  group.command(put(kvEntryKey(namespace, name), 'x'));
const flush = (group: Solo) => group.run({ type: 'timer', name: 'follow' });

describe('a walk', () => {
  it('finds each entry once, on disk and in memory, whatever the steps', () => {
    const group = new Solo();
    const names = Array.from({ length: 40 }, (_, i) => `${'k'.repeat(1 + (i % 11))}${i}`);
    for (const [i, name] of names.entries()) {
      write(group, name);
      write(group, name, 'other');
      if (i === 20) flush(group);
    }
    // In memory and on disk.
    write(group, names[3] ?? '');
    for (const limit of [1, 7, 40, 99]) {
      const seen: string[] = [];
      for (let after: string | null = null; ;) {
        const step = walk(group, { after, limit });
        seen.push(...step.names);
        if (step.upTo === null) break;
        after = step.upTo;
      }
      expect(seen.sort(compareTexts)).toEqual([...names].sort(compareTexts));
    }
  });

  it('finds an unchanged entry once, even if others come and go and memory is written to disk between two steps', () => {
    const group = new Solo();
    for (const name of ['a', 'c', 'e', 'g']) write(group, name);
    flush(group);
    write(group, 'c');
    const first = walk(group, { limit: 2 });
    flush(group);
    for (const name of ['b', 'f']) write(group, name);
    group.command({ type: 'delete', key: kvEntryKey('ns', 'g'), condition: null });
    const second = walk(group, { after: first.upTo });
    expect([first.names, second.names]).toEqual([
      ['a', 'c'],
      ['e', 'f'],
    ]);
  });

  it('leaves out what was removed, purged or has expired, and keeps to the prefix', () => {
    const group = new Solo();
    for (const name of ['a1', 'a2', 'a3', 'a4', 'b1']) write(group, name);
    flush(group);
    group.command({ type: 'delete', key: kvEntryKey('ns', 'a1'), condition: null });
    group.command(put(kvEntryKey('ns', 'a2'), 'x', { ttlMs: 10 }));
    group.command(put(kvEntryKey('ns', 'a3'), 'x', { tags: ['t'] }));
    group.command({ type: 'purge', selector: { type: 'tag', tag: 't' } });
    group.now += 20;
    expect(walk(group, { prefix: 'a' })).toEqual({ names: ['a4'], upTo: null });
  });

  it('ends a step before its values are too many bytes, but not before the first', () => {
    const group = new Solo();
    for (const name of ['a', 'b', 'c']) {
      group.command(put(kvEntryKey('ns', name), 'x', { value: text('x', 100) }));
    }
    flush(group);
    const first = walk(group, { bytesMax: 250 });
    expect(first.names).toEqual(['a', 'b']);
    expect(walk(group, { after: first.upTo, bytesMax: 1 })).toEqual({ names: ['c'], upTo: null });
  });

  it('counts the same entries with a tally, also those in memory and after a purge', () => {
    const random = seededRandom(1);
    const below = (limit: number) => Math.floor(random.next() * limit);
    const totalsOf = (group: Solo, tallyLimit?: number) => {
      const totals = { count: 0, bytes: 0, expiring: 0 };
      const query = { namespace: 'ns', prefix: '', limit: 5, eagerBytes: 0, bytesMax: null, tallyLimit };
      let [after, tallied]: [string | null, number] = [null, 0];
      do {
        const reply = group.request({ type: 'walk', ...query, after });
        if (reply?.type !== 'pairs') throw new Error(`No entries, but ${reply?.type}`);
        const ofRows = reply.rows.map((row) => ({
          count: 1,
          bytes: row.bodyBytes,
          expiring: row.expireAt ? 1 : 0,
        }));
        for (const part of [...ofRows, reply.tally ?? []].flat())
          for (const name of ['count', 'bytes', 'expiring'] as const) totals[name] += part[name];
        [after, tallied] = [reply.upTo, tallied + (reply.tally?.count ?? 0)];
      } while (after !== null);
      return { totals, tallied };
    };
    for (const selector of [
      { type: 'tag', tag: 't' },
      { type: 'namespace', namespace: 'ns' },
    ] as const) {
      const group = new Solo({ limits: { overlayOpsMax: 7 } });
      for (let i = 0; i < 150; i++) {
        const key = kvEntryKey(below(5) === 0 ? 'other' : 'ns', `${below(30)}`);
        const options = {
          value: text('x', below(9)),
          ttlMs: below(2) ? 50 : null,
          tags: below(2) ? ['t'] : [],
        };
        group.command(below(4) === 0 ? { type: 'delete', key, condition: null } : put(key, 'x', options));
        group.now += below(5);
        if (i === 120) expect(totalsOf(group, 3).tallied).toBeGreaterThan(5);
        if (i === 120) group.command({ type: 'purge', selector });
        const { totals } = totalsOf(group, 3);
        expect(totals).toEqual(totalsOf(group).totals);
        const keys = Array.from({ length: 30 }, (_, n) => kvEntryKey('ns', `${n}`));
        expect(keys.flatMap((one) => group.metas(one))).toHaveLength(totals.count);
      }
    }
  });

  it('does not begin at a replica whose rows are a mix of two states', () => {
    const backup = new Solo({ replicas: 3, replica: 1 });
    backup.receive(0, { type: 'installFrom', source: 2, firstOp: 9 });
    const options = { namespace: 'ns', prefix: '', after: null, limit: 9, eagerBytes: 0, bytesMax: null };
    expect(backup.request({ type: 'walk', ...options })).toEqual({ type: 'not-ready', reason: 'installing' });
  });
});

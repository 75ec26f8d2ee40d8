// Shard members in the same isolate: together they keep no more in memory than one alone may.
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import { LruMap } from '../../../core/lru-map.ts';
import { BUDGET_BYTES, BUFFER_BYTES_MAX, MemoryBudget } from '../../../core/memory-budget.ts';
import type { Row } from '../../../core/replication/state/store.ts';
import { EvictionRanks } from '../../../durable-objects/storage/eviction-ranks.ts';
import {
  ALL_PARTS_BYTES,
  IsolateShares,
  type Sharer,
} from '../../../durable-objects/storage/isolate-shares.ts';
import { RowMemory } from '../../../durable-objects/storage/row-memory.ts';
import { waitUntil } from '../../support/wait-until.ts';

const [ROWS, BYTES, KEYS] = [1_200, 1_200_000, 600];

/** What a shard member keeps in memory, without its stored tables. */
class Member implements Sharer {
  readonly ranks = new EvictionRanks(() => [], ROWS);
  readonly read = new RowMemory(BYTES);
  readonly heads = new LruMap<string, number>(KEYS);

  resize(part: number): void {
    this.ranks.resize(part * ROWS);
    this.read.resize(part * BYTES);
    this.heads.resize(part * KEYS);
  }

  /** Reads and writes more than fits into its memory. */
  work(): void {
    for (let i = 0; i < 2 * ROWS; i++) {
      const key = `h${i}`;
      this.ranks.put({ key, variant: '', bytes: 1_000 });
      this.read.set(key, [{ key, bytes: 1_000, tags: [] } as unknown as Row]);
      this.heads.set(key, i);
    }
  }

  get headCount(): number {
    return Array.from({ length: 2 * ROWS }, (_, i) => this.heads.peek(`h${i}`)).filter((i) => i !== undefined)
      .length;
  }
}

const sum = (members: readonly Member[], of: (member: Member) => number): number =>
  members.reduce((total, member) => total + of(member), 0);

describe('shard members in one isolate', () => {
  it('together keep no more in memory than one alone may, also if most of them are idle', () => {
    const shares = new IsolateShares();
    const members: Member[] = [];
    for (let i = 0; i < 12; i++) {
      const member = new Member();
      members.push(member);
      shares.join(member);
      member.work();
      expect(sum(members, ({ ranks }) => ranks.count)).toBeLessThanOrEqual(ROWS);
      expect(sum(members, ({ read }) => read.bytes)).toBeLessThanOrEqual(BYTES);
      expect(sum(members, ({ headCount }) => headCount)).toBeLessThanOrEqual(KEYS);
      if (i === 0) {
        expect(member.ranks.count).toBe(ROWS);
        expect(member.read.bytes).toBeGreaterThan(0.9 * BYTES);
        expect(member.headCount).toBe(KEYS);
      }
    }
    for (const { ranks } of members) expect(ranks.count).toBe(ROWS / 12);
  });

  it('get the share of a member that was garbage-collected', { tags: 'slow' }, async () => {
    setFlagsFromString('--expose_gc');
    const collectGarbage: () => void = runInNewContext('gc');
    const shares = new IsolateShares();
    const parts: number[] = [];
    const stays: Sharer = { resize: (part) => parts.push(part) };
    shares.join(stays);
    (() => shares.join({ resize() {} }))();
    expect(parts).toEqual([1, 0.5]);
    await waitUntil(() => {
      collectGarbage();
      return parts.at(-1) === 1;
    });
  });
});

describe('an edge in the isolate of shard members', () => {
  const MIB = 2 ** 20;

  function edgeBeside(shares: IsolateShares) {
    const budget = new MemoryBudget(() => 0, shares);
    const tier = {
      bytesMax: BUDGET_BYTES,
      limit: 0,
      limitTo(bytes: number) {
        tier.limit = bytes;
      },
    };
    budget.attach(tier);
    return { budget, tier };
  }

  it.each([
    [1, 0],
    [0, 3],
    [6, 6],
  ])('shares one budget with %i members that start before it and %i after', (before, after) => {
    const shares = new IsolateShares();
    const members = Array.from({ length: before + after }, () => new Member());
    for (const member of members.slice(0, before)) shares.join(member);
    const { budget, tier } = edgeBeside(shares);
    for (const member of members.slice(before)) shares.join(member);
    for (const member of members) member.work();
    budget.sweep();
    const memberBytes = (sum(members, ({ ranks }) => ranks.count) / ROWS) * ALL_PARTS_BYTES;
    expect(memberBytes).toBeGreaterThan(15 * MIB);
    expect(memberBytes + tier.limit).toBeLessThanOrEqual(BUDGET_BYTES);
    expect(budget.open().resize(BUFFER_BYTES_MAX, true)).toBe(true);
    expect(memberBytes + tier.limit + budget.reservedBytes).toBeLessThanOrEqual(BUDGET_BYTES);
  });

  it('has the whole budget while there are none', () => {
    expect(edgeBeside(new IsolateShares()).tier.limit).toBe(BUDGET_BYTES);
  });
});

// A body in memory while it comes in, its readers, and its share of the memory budget.
import { describe, expect, it } from 'vitest';
import { checksumOf, EMPTY_CHECKSUM } from '../../../../core/cache/segments.ts';
import { FIRST_BYTES, type Reader, SharedBody } from '../../../../core/cache/shared-body.ts';
import { MemoryBudget, RESERVATION_TTL_MS } from '../../../../core/memory-budget.ts';

const MIB = 2 ** 20;
const pattern = Buffer.alloc(
  8 * MIB,
  Uint8Array.from({ length: 251 }, (_, i) => i),
);
const checksumUpTo = (at: number) => checksumOf(pattern.subarray(0, at), EMPTY_CHECKSUM);

function open(lengthBytes: number | null, bytesMax: number, budget = new MemoryBudget(() => 0)) {
  const body = new SharedBody(lengthBytes, bytesMax, 0, budget.reserve(lengthBytes ?? FIRST_BYTES));
  const add = (bytes: number) => body.add(pattern.subarray(body.receivedBytes, body.receivedBytes + bytes));
  const drain = (reader: Reader) => {
    for (let bytes = body.after(reader.at); bytes !== null; bytes = body.after(reader.at)) {
      expect(pattern.subarray(reader.at, reader.at + bytes.byteLength).equals(bytes)).toBe(true);
      reader.at += bytes.byteLength;
    }
    expect(reader.at).toBe(body.receivedBytes);
  };
  return { body, budget, add, drain };
}

describe('a shared body', () => {
  it.each([1_000_000, null])(
    'gives every reader every byte, and is freed with the last (length %s)',
    (length) => {
      const { body, budget, add, drain } = open(length, 1_000_000);
      const [fast, late] = [body.enter(0), body.enter(0)];
      for (let i = 0; i < 100; i++) {
        add(10_000);
        drain(fast);
      }
      expect(Buffer.concat(body.finish() ?? []).equals(pattern.subarray(0, 1_000_000))).toBe(true);
      body.close();
      body.leave(fast);
      drain(late);
      expect(budget.reservedBytes).toBe(1_000_000);
      body.leave(late);
      expect(budget.reservedBytes).toBe(0);
    },
  );

  it('is not copied for the cache if it is short', () => {
    const { body, add } = open(10, 10);
    add(9);
    expect(body.finish()).toBeNull();
  });

  it('reserves by what has come if its length is unknown', () => {
    const { budget, add } = open(null, 25 * MIB);
    add(5_000);
    expect(budget.reservedBytes).toBe(8_192);
  });

  it.each([
    ['its limit', MIB, 0],
    ['the budget', 25 * MIB, 36 * MIB],
  ])('passes through in little memory once it outgrows %s', (_, bytesMax, taken) => {
    const { body, budget, add, drain } = open(null, bytesMax);
    const others = budget.reserve(Math.max(0, taken - FIRST_BYTES))?.bytes ?? 0;
    const reader = body.enter(0);
    add(4 * MIB);
    expect([body.isKept, body.pace()]).toEqual([false, 'ahead']);
    drain(reader);
    expect([body.pace(), budget.reservedBytes - others, body.finish()]).toEqual(['more', 0, null]);
  });

  it('follows its fastest reader, and detaches a slow one when the room is needed', () => {
    const { body, budget, add, drain } = open(null, MIB);
    const [slow, near, fast] = [body.enter(0), body.enter(0), body.enter(0)];
    for (let i = 0; i < 8; i++) add(MIB);
    [slow.at, near.at] = [1_500_001, 7 * MIB];
    drain(fast);
    expect([body.pace(), slow.checksum]).toEqual(['more', null]);
    budget.reserve(35 * MIB);
    expect([slow, near, fast].map(({ checksum }) => checksum)).toEqual([checksumUpTo(1_500_001), null, null]);
    drain(near);
  });

  it('gives way to others only after it is stored', () => {
    const { body, budget, add } = open(8 * MIB, 8 * MIB);
    const places = [700_000, 0, 5];
    const readers = places.map((at) => Object.assign(body.enter(0), { at }));
    add(8 * MIB);
    body.finish();
    expect(budget.reserve(30 * MIB)).toBeNull();
    body.close();
    expect(budget.reserve(30 * MIB)?.bytes).toBe(30 * MIB);
    expect(readers.map(({ checksum }) => checksum)).toEqual(places.map(checksumUpTo));
  });

  it('notices that its readers and its fetch were cancelled', () => {
    let nowMs = 0;
    const { body, budget } = open(MIB, MIB, new MemoryBudget(() => nowMs));
    const reader = body.enter(0);
    expect([body.isAlive(4_999), body.isAlive(5_000)]).toEqual([true, false]);
    nowMs = 10_000;
    body.readerGoesOn(reader, nowMs);
    nowMs = RESERVATION_TTL_MS;
    expect([body.isRead(nowMs), budget.reservedBytes]).toEqual([true, MIB]);
    nowMs += 10_000;
    expect([body.isRead(nowMs), budget.reservedBytes]).toEqual([false, 0]);
  });
});

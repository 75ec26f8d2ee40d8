// Records what the torture lab's Redis clients have written, and checks what is read back. A write whose outcome is
// unknown may have taken effect, but at most once.
import { createCipheriv, createHash } from 'node:crypto';

const KIB = 1024;
/** Around the sizes at which a value leaves its row, travels in chunks, and is streamed. */
const LARGE_BYTES = [2 * KIB, 40 * KIB, 256 * KIB, 256 * KIB + 1, 1_100 * KIB, 3_000 * KIB];
const NUMBER_BYTES = 4;

/** Begins with its number, and does not compress. */
export function largeValue(key: string, number: number): Buffer {
  const secret = createHash('sha256').update(`${key} ${number}`).digest();
  const zeros = Buffer.alloc(LARGE_BYTES[number % LARGE_BYTES.length] ?? 0);
  const value = createCipheriv('aes-256-ctr', secret, Buffer.alloc(16)).update(zeros);
  value.writeUInt32BE(number);
  return value;
}

/** The numbered writes to one key, one after another. */
export class KeyRecord {
  readonly acknowledged: number[] = [];
  readonly unknown: number[] = [];

  /** Each write added its number to a collection. */
  isCollection(members: readonly string[]): boolean {
    const found = new Set(members.map(Number));
    const written = new Set([...this.acknowledged, ...this.unknown]);
    return (
      found.size === members.length &&
      this.acknowledged.every((number) => found.has(number)) &&
      [...found].every((number) => written.has(number))
    );
  }

  /** Each write added 1. */
  isCount(count: number): boolean {
    return count >= this.acknowledged.length && count <= this.acknowledged.length + this.unknown.length;
  }

  /** Each write replaced the value by its `largeValue`. */
  isLargeValue(key: string, value: Buffer | null): boolean {
    if (value === null) return this.acknowledged.length === 0;
    if (value.length < NUMBER_BYTES) return false;
    const number = value.readUInt32BE();
    const mayBeLast = number === this.acknowledged.at(-1) || this.unknown.includes(number);
    return mayBeLast && value.equals(largeValue(key, number));
  }
}

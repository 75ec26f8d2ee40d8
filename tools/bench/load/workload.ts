// What the lab hashes: backends with repeating weights, keys that look like URLs, and how often each key is
// requested.
import type { Random } from '../../../core/random.ts';

export interface WeightedBackend {
  readonly id: string;
  readonly weight: number;
}

export const WEIGHT_PATTERNS = { equal: [1], '1:2:4': [1, 2, 4] } as const;
export type WeightPattern = keyof typeof WEIGHT_PATTERNS;

/** The length of a key in characters: that of a typical URL. */
export const KEY_LENGTH = 57;

/** Backends whose weights repeat `pattern`. */
export function makeBackends(count: number, pattern: readonly number[]): WeightedBackend[] {
  return Array.from({ length: count }, (_, i) => ({
    id: `10.0.${i >> 8}.${i & 255}:8080`,
    weight: pattern[i % pattern.length] ?? 1,
  }));
}

/**
 * Distinct keys of 57 characters. They are flat strings, as a parser makes them. V8 reads a concatenation or a slice
 * at half the speed, which would count against every contender.
 */
export function makeKeys(count: number, random: Random): string[] {
  return Array.from({ length: count }, (_, i) => {
    const tail = Math.floor(random.next() * 2 ** 32).toString(36);
    const text = `https://www.example.com/catalogue/${i}/${tail}/`.padEnd(
      KEY_LENGTH,
      'abcdefghijklmnopqrstuvwxyz',
    );
    return Buffer.from(text.slice(0, KEY_LENGTH), 'latin1').toString('latin1');
  });
}

/**
 * The share of requests for each key, by rank; the sum is 1. The share of rank r is proportional to r^−exponent; 0
 * means uniform.
 */
export function zipf(count: number, exponent: number): Float64Array {
  const parts = Float64Array.from({ length: count }, (_, rank) => (rank + 1) ** -exponent);
  const total = parts.reduce((sum, part) => sum + part, 0);
  return parts.map((part) => part / total);
}

/** Draws ranks, from 0, in proportion to their popularity. */
export function zipfSampler(count: number, exponent: number, random: Random): () => number {
  const sums = zipf(count, exponent);
  for (let i = 1; i < count; i++) sums[i] = (sums[i] as number) + (sums[i - 1] as number);
  return () => {
    const wanted = random.next();
    let low = 0;
    let high = count - 1;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((sums[middle] as number) < wanted) low = middle + 1;
      else high = middle;
    }
    return low;
  };
}

// The size of a simulated cache, as a share of the trace's distinct bytes: those that a cache would hold if it never
// evicted anything.
import { InvalidArgumentError } from 'commander';

export interface Capacity {
  /** As the caller wrote it: `10%`. */
  readonly text: string;
  /** From 0 to 1. */
  readonly share: number;
}

/** Null if the text is not a list of percentages above 0 and up to 100. */
export function parseCapacities(text: string): Capacity[] | null {
  const parts = text.split(',').map((part) => part.trim());
  const capacities = parts.map((part) => ({ text: part, share: Number(part.slice(0, -1)) / 100 }));
  const areAllGood = capacities.every(
    (one) => /^\d{1,3}(\.\d{1,9})?%$/.test(one.text) && one.share > 0 && one.share <= 1,
  );
  return areAllGood ? capacities : null;
}

/** For the flag `--capacity`. */
export function capacityList(text: string): Capacity[] {
  const parsed = parseCapacities(text);
  if (parsed) return parsed;
  throw new InvalidArgumentError('It must be percentages over 0 and up to 100, such as 1%,10%.');
}

export function capacityBytes({ share }: Capacity, distinctBytes: number): number {
  return Math.max(1, Math.round(share * distinctBytes));
}

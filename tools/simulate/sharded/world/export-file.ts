// Reads an export as docs/backup.md describes it.
import type { Step } from '../checks/history.ts';
import { LARGE } from './client.ts';

interface Line {
  readonly shard?: number;
  readonly resume?: number;
  readonly key?: string;
  readonly value?: string;
  readonly bytes?: number;
  readonly chunk?: string;
  readonly tags?: readonly string[];
  readonly expiresAt?: number;
  readonly gone?: true;
  readonly purge?: string;
}

/** What the file shows of these keys. It proves nothing about an entry with a TTL, which may have expired by then. */
export function readsIn(file: string, keys: readonly string[]): Step[] {
  const pairs = new Map<string, Line & { readonly of: number }>();
  let of = 0;
  /** The pair whose first chunk comes next. */
  let large: string | null = null;
  for (const text of file.trimEnd().split('\n')) {
    const line = JSON.parse(text) as Line;
    of = line.shard ?? line.resume ?? of;
    for (const [key, pair] of pairs) {
      const isPurged =
        line.purge?.startsWith('namespace:') || pair.tags?.some((tag) => line.purge === `tag:${tag}`);
      if (pair.of === of && (line.shard !== undefined || isPurged)) pairs.delete(key);
    }
    if (line.chunk !== undefined && large !== null) {
      pairs.set(large, { ...pairs.get(large), of, value: atob(line.chunk.slice(0, 32)).trimEnd() });
    }
    if (line.key === undefined) continue;
    large = line.bytes === undefined ? null : line.key;
    if (line.gone) pairs.delete(line.key);
    else pairs.set(line.key, { value: LARGE, ...line, of });
  }
  return keys.flatMap((key): Step[] => {
    const pair = pairs.get(key);
    if (pair?.expiresAt !== undefined) return [];
    return [{ type: 'get', key, seen: pair === undefined ? null : { value: pair.value ?? '' } }];
  });
}

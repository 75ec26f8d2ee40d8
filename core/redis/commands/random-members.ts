// The members that HRANDFIELD, SRANDMEMBER and SPOP choose.
import { RedisError } from './reply.ts';

/** Members in one answer, where a client asks for more than there are. */
const REPEATED_MAX = 1_000_000;

/** `count`: so many different ones; below 0: as many as that, each chosen from all. */
export function chosen<T>(members: readonly T[], count: number, random: () => number): T[] {
  const size = members.length;
  const place = (from: number) => from + Math.floor(random() * (size - from));
  if (count < -REPEATED_MAX) throw new RedisError('ERR value is out of range');
  if (count < 0) {
    return size === 0 ? [] : Array.from({ length: -count }, () => members[place(0)] as T);
  }
  const left = [...members];
  const taken = Math.min(count, size);
  for (let i = 0; i < taken; i++) {
    const at = place(i);
    [left[i], left[at]] = [left[at] as T, left[i] as T];
  }
  return left.slice(0, taken);
}

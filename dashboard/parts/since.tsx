// Says when the counting of a section's figures began.
import { useNow } from '../api/hooks.ts';
import { WallClock } from '../words/times.ts';

const clock = new WallClock();

/** `at` is in epoch ms. Without it, nothing is shown. */
export function Since({ at }: { readonly at: number | null | undefined }) {
  const nowMs = useNow();
  return at == null ? null : <>since {clock.moment(at, nowMs)}</>;
}

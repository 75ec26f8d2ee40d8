// Says when the counting of a section's figures began.
import { useNow } from '../api/hooks.ts';
import { clock } from '../words/times.ts';

/** `at` is in epoch ms. Without it, nothing is shown. */
export function Since({ at }: { readonly at: number | null | undefined }) {
  const nowMs = useNow();
  return at == null ? null : <>since {clock.moment(at, nowMs)}</>;
}

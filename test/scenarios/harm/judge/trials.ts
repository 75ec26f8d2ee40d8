// Recognizes the requests that a trial may send to another backend, which is the price of telling a broken backend from
// a broken page (docs/reference/load-balancing.md).
import type { Fetch, History } from '../model/history.ts';
import type { Settings } from '../model/settings.ts';

const ERRORS_MIN = { free: 3, session: 8 };
const TRIAL_MS = 30_000;

/** Once a backend has been ejected, the requests that move are that ejection's harm. */
export function mayBeInTrial(
  { fetches, events }: History,
  { mayEject }: Settings,
  { sentMs }: Fetch,
  kind: keyof typeof ERRORS_MIN,
): boolean {
  if (!mayEject || events.some(({ type, atMs }) => type === 'backend-ejected' && atMs <= sentMs))
    return false;
  const errors = fetches.filter(
    ({ purpose, status, endedMs }) =>
      purpose === 'visit' && (status ?? 0) >= 500 && endedMs <= sentMs && sentMs - endedMs < TRIAL_MS,
  );
  return errors.length >= ERRORS_MIN[kind];
}

// Repeats a call that changes nothing, for as long as it fails for a reason that may pass: no response, or a 5xx.
import { useEffect } from 'preact/hooks';
import type { ApiError } from '../../worker/api/client.ts';

const PAUSE_MS = 2_000;

/** `error` is that of the last try, and another object for each. */
export function useRetry(error: ApiError | null, retry: () => void): void {
  useEffect(() => {
    if (error === null || (error.status > 0 && error.status < 500)) return;
    const timer = setTimeout(retry, PAUSE_MS);
    return () => clearTimeout(timer);
  }, [error]);
}

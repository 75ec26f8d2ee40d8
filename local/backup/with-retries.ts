// Repeats a call of a long transfer while the edge or a shard is briefly unavailable.
import { ApiError } from '../../worker/api/client.ts';

/** Half a minute in all: time for a failover, or for the restart of a local edge. */
const PAUSES_MS = [200, 500, 1_000, 2_000, 4_000, 4_000, 4_000, 4_000, 5_000, 5_000];

/** `call` must be safe to repeat. */
export async function withRetries<T>(call: () => Promise<T>, onRetry: (error: ApiError) => void): Promise<T> {
  for (let attempt = 0; ; attempt++) {
    try {
      return await call();
    } catch (error) {
      const pauseMs = PAUSES_MS[attempt];
      if (!(error instanceof ApiError) || !mayPass(error) || pauseMs === undefined) throw error;
      onRetry(error);
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  }
}

/** Only an operator can mend a full shard or a lost majority. */
function mayPass({ status, code, message }: ApiError): boolean {
  if (code === 'full' || message.includes('(majority-lost)')) return false;
  return status === 0 || status === 408 || status === 429 || status >= 500;
}

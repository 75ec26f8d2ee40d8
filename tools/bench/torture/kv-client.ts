// A client of the key-value store that records what it sees. It writes unique values and does linearizable reads, on
// a few keys that all clients share. From time to time it writes a new key that only it uses, once.
import { type ApiClient, type CallOptions, kvPath } from '../../../worker/api/client.ts';
import type { OperationOutcome, RecordedHistory } from './recorded-history.ts';

export interface KvClientOptions {
  readonly history: RecordedHistory;
  /** Uniform in [0, 1). */
  readonly random: () => number;
  /** Returns a new client after every start of the product, and null while it is down. */
  readonly target: () => ApiClient | null;
  readonly isOver: () => boolean;
  /** Resolves a moment later. */
  readonly pause: () => Promise<void>;
  /** Awaited before each operation. */
  readonly throttle?: () => Promise<void>;
  /** The keys that were written once and acknowledged, with their values. */
  readonly acknowledged: Map<string, string>;
}

export const NAMESPACE = 'torture';
const SHARED_KEYS = 5;
const ONCE_RATIO = 0.2;
const READ_RATIO = 0.5;
const TIMEOUT_MS = 8_000;

/** All values that the client writes begin with `name`. Never throws. */
export async function runClient(name: string, clientOptions: KvClientOptions): Promise<void> {
  const { history, random, target, isOver, pause, acknowledged } = clientOptions;
  let process = history.newProcess();
  for (let n = 0; !isOver(); n++) {
    await clientOptions.throttle?.();
    const at = target();
    if (at === null) {
      await pause();
      continue;
    }
    if (random() < ONCE_RATIO) {
      const key = `once-${name}-${n}`;
      if ((await put(at, key, key)) === 'ok') acknowledged.set(key, key);
      continue;
    }
    const key = `shared-${Math.floor(random() * SHARED_KEYS)}`;
    const isRead = random() < READ_RATIO;
    const value = isRead ? null : `${name}-${n}`;
    history.add(process, 'invoke', isRead ? 'get' : 'put', key, value);
    const seen = value === null ? await get(at, key) : { outcome: await put(at, key, value), value };
    history.add(process, seen.outcome, isRead ? 'get' : 'put', key, seen.value);
    if (seen.outcome === 'info') process = history.newProcess();
    if (seen.outcome !== 'ok') await pause();
  }
}

async function put(at: ApiClient, key: string, body: string): Promise<OperationOutcome> {
  const response = await call(at, key, { method: 'PUT', body });
  if (response === null) return 'info';
  // 503 means that nothing was done; 504 means that the outcome is unknown.
  return response.ok ? 'ok' : response.status === 503 ? 'fail' : 'info';
}

/** A failed read shows nothing and changes nothing. */
export async function get(
  at: ApiClient,
  key: string,
): Promise<{ outcome: OperationOutcome; value: string | null }> {
  const response = await call(at, key, {});
  if (response?.status === 404) return { outcome: 'ok', value: null };
  if (!response?.ok) return { outcome: 'fail', value: null };
  return { outcome: 'ok', value: response.text };
}

/** Null if there was no complete response. */
export async function call(api: ApiClient, key: string, options: CallOptions) {
  try {
    const response = await api.send(kvPath(NAMESPACE, key), {
      ...options,
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    const { ok, status, headers } = response;
    return { ok, status, headers, text: await response.text() };
  } catch {
    return null;
  }
}

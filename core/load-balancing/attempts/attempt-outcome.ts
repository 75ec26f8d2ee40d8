// What one attempt says about its backend. Errors of the edge, of the connection and of the answer are counted
// separately.
import { compileGlob } from '../../glob.ts';

/**
 * `gateway-error` = 502, 503, 504 or no answer in time; `server-error` = another 5xx; `local-error` = no HTTP answer;
 * `edge-error` = says nothing about the backend.
 */
export type AttemptOutcome = 'success' | 'server-error' | 'gateway-error' | 'local-error' | 'edge-error';

/** `status`: 100–599. `isOwn`: the backend sent it, not the platform. */
export function outcomeOfStatus(status: number, isOwn = false): AttemptOutcome {
  if (status < 500) return 'success';
  if (status === 502 || status === 503 || status === 504) return 'gateway-error';
  if (isOwn || !OF_PLATFORM.has(status)) return 'server-error';
  return status === SILENT ? 'gateway-error' : 'local-error';
}

/**
 * For a status that the platform sends on behalf of the backend: true if the backend had accepted the connection. Then
 * the client's own body may have caused the failure.
 */
export function hadConnection(status: number): boolean {
  return status === NO_PROPER_ANSWER || status === SILENT;
}

/** True if the answer is a refusal. `headers` have lower-case names. O(statuses + headers). */
export function isRefusal(
  { statuses, field }: { readonly statuses: readonly number[]; readonly field: string | null },
  status: number,
  headers: Iterable<readonly [name: string, value: string]>,
): boolean {
  if (!statuses.includes(status)) return false;
  return field === null || Array.from(headers, ([name]) => name).some(compileGlob(field.toLowerCase()));
}

const NO_PROPER_ANSWER = 520;
/** The connection was made, but no answer came. */
const SILENT = 524;
const OF_PLATFORM = new Set([NO_PROPER_ANSWER, 521, 522, 523, SILENT, 525, 526, 530]);

// The dashboard's client of the admin API. It adds timeouts, tracks whether the edge responds, and reports a rejected
// session.
import { ApiClient, ApiError, type CallOptions } from '../../worker/api/client.ts';
import { Connection } from './connection.ts';

/** Longer than the control plane takes for any response except that of a purge. */
const READ_TIMEOUT_MS = 15_000;
const CHANGE_TIMEOUT_MS = 30_000;

export const connection = new Connection();

let onUnauthorized = () => {};

/** `action` runs each time that the edge rejects the session. */
export function whenSignedOut(action: () => void): void {
  onUnauthorized = action;
}

let credential: string | null = null;

/** Sets the session that later calls send, unless they have an `authorization` of their own. */
export function sendSession(next: string | null): void {
  credential = next;
}

export const authorizationOf = (session: string | null): Record<string, string> =>
  session === null ? {} : { authorization: `Session ${session}` };

/** Signing in, explaining, probing and dry runs are POSTs or PUTs too, but change nothing. */
const isChange = (path: string, { method = 'GET', query, json }: CallOptions): boolean =>
  method !== 'GET' &&
  !/^\/(session|v1\/explain(\/token)?|v1\/pools\/[^/]+\/probe)$/.test(path) &&
  !query?.dryRun &&
  !(json as { readonly dryRun?: boolean } | undefined)?.dryRun;

class PageClient extends ApiClient {
  override async request(path: string, options: CallOptions = {}): Promise<Response> {
    const isRead = (options.method ?? 'GET') === 'GET';
    const signal = AbortSignal.timeout(isRead ? READ_TIMEOUT_MS : CHANGE_TIMEOUT_MS);
    connection.recordRequest(performance.now());
    try {
      const response = await super.request(path, { signal, ...options });
      connection.recordResponse();
      return response;
    } catch (error) {
      const { status, problem } = error as ApiError;
      if (status === 0)
        throw new ApiError(
          0,
          isChange(path, options)
            ? 'No response from the edge: the change may have been applied'
            : 'The edge is not responding',
        );
      // A proxy's response on behalf of a dead edge does not show that the edge is up.
      if (problem === null) throw new ApiError(0, `A proxy in front of the edge returned ${status}`);
      connection.recordResponse();
      if (status === 401) onUnauthorized();
      throw error;
    }
  }

  /** Reads a whole body, without a timeout, because a large one may take long. */
  async blob(path: string, query: NonNullable<CallOptions['query']>): Promise<Blob> {
    const response = await this.request(path, { query, signal: new AbortController().signal });
    return response.blob().catch(() => {
      throw new ApiError(0, 'The download was interrupted');
    });
  }
}

/** The page is served at the control plane's prefix. */
export const api = new PageClient({
  baseUrl: '.',
  fetch: (url, init) => fetch(url, { ...init, headers: { ...authorizationOf(credential), ...init.headers } }),
});

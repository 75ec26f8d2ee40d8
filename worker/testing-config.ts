// Lets users' tests wait for a configuration change, which reaches an isolate up to two seconds after the admin API
// has confirmed it.
import { sleep } from '../runtime/waiting.ts';

export interface EdgeUnderTest {
  /** Where the Worker listens. */
  readonly url: string | { readonly href: string };
  /** The admin token. */
  readonly token: string;
  /** `ROUNDEL_PREFIX`. Default: "/_roundel". */
  readonly prefix?: string;
  /** For the whole call. Default: 10,000. */
  readonly timeoutMs?: number;
}

const TIMEOUT_MS = 10_000;
const POLL_MS = 25;

/** Replaces the configuration and resolves with its version once requests are routed by it. Throws if it is invalid. */
export async function applyConfig(edge: EdgeUnderTest, config: object): Promise<number> {
  const call = adminApi(edge);
  const { version } = await call<{ version: number }>('PUT', 'config', config);
  return waitForVersion(call, version);
}

/** Resolves with the current version once requests are routed by it. Call it after any change through the admin API. */
export async function waitForConfig(edge: EdgeUnderTest): Promise<number> {
  const call = adminApi(edge);
  const { version } = await call<{ version: number }>('GET', 'config');
  return waitForVersion(call, version);
}

type AdminApi = <Body>(method: string, path: string, body?: object) => Promise<Body>;

/** `explain` reports the version by which its isolate routes, and contacts no backend. */
async function waitForVersion(call: AdminApi, version: number): Promise<number> {
  const request = { url: 'http://version.test/', clientIp: '192.0.2.1' };
  while ((await call<{ configVersion: number }>('POST', 'explain', request)).configVersion < version) {
    await sleep(POLL_MS);
  }
  return version;
}

function adminApi({ url, token, prefix = '/_roundel', timeoutMs = TIMEOUT_MS }: EdgeUnderTest): AdminApi {
  const signal = AbortSignal.timeout(timeoutMs);
  const headers = { Authorization: `Bearer ${token}`, 'Content-Type': 'application/json' };
  return async <Body>(method: string, path: string, body?: object) => {
    const target = new URL(`${prefix}/v1/${path}`, typeof url === 'string' ? url : url.href);
    try {
      const response = await fetch(target, {
        method,
        headers,
        signal,
        ...(body && { body: JSON.stringify(body) }),
      });
      if (!response.ok) throw new Error(`${response.status} ${await response.text()}`);
      return (await response.json()) as Body;
    } catch (error) {
      if (signal.aborted) throw new Error(`The configuration is not in effect after ${timeoutMs} ms`);
      throw new Error(`${method} ${target.href} failed: ${(error as Error).message}`, { cause: error });
    }
  };
}

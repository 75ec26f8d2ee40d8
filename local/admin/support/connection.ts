// Connects the CLI to the admin API of a running Roundel (an "edge"). It takes the URL and the token from flags, the
// environment, a local state directory or .dev.vars, checks the URL before it sends the token, and turns failed calls
// into messages for the user.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { CONFIG_MS_MAX } from '../../../core/control-plane/directory/snapshot-age.ts';
import { plain } from '../../../core/support/text/plain-text.ts';
import { ApiClient, ApiError, type CallOptions, type FetchInit } from '../../../worker/api/client.ts';
import { ADDRESS_FILE } from '../../support/address-file.ts';
import { isLoopbackUrl } from '../../support/local-address.ts';
import { readNamedText } from '../../support/named-file.ts';
import { callersFolder, stateFolderOf } from '../../support/repository.ts';
import { sentenceOf } from '../../support/start-error.ts';
import { serverPidOf } from '../../workerd/state-folder.ts';
import { devServerOf } from './dev-server.ts';
import { Failure, type FieldErrors } from './failure.ts';

export interface ConnectionFlags {
  readonly url?: string;
  readonly token?: string;
  readonly state?: string;
}

export interface Connection {
  /** The base URL of the admin API, without a slash at the end. */
  readonly control: string;
  readonly token: string;
  /** The state directory, if the edge is a server on this machine. */
  readonly state?: string;
}

export type Warn = (path: string, message: string) => void;

/** The default timeout of a call. It is long enough for a purge. */
const TIMEOUT_MS = 30_000;

/** Whether the user has specified an edge. */
export const isEdgeSpecified = ({ url, state }: ConnectionFlags, env: NodeJS.ProcessEnv): boolean =>
  Boolean(url ?? env.ROUNDEL_URL) || state !== undefined;

/**
 * Throws a Failure that says what is missing. In a project, the local edge is that of `roundel start` or of `wrangler dev`.
 * Both use the same port by default, so only the token tells them apart.
 */
export async function findConnection(flags: ConnectionFlags, env: NodeJS.ProcessEnv): Promise<Connection> {
  const dev = flags.state === undefined ? devServerOf(callersFolder(), env) : null;
  if (dev === null) return connectionOf(flags, env);
  const secret = flags.token ?? env.ROUNDEL_TOKEN;
  const url = flags.url ?? env.ROUNDEL_URL;
  if (url)
    return connectionOf(!secret && isLoopbackUrl(controlOf(url)) ? { url, token: dev.token } : flags, env);
  const mayRun = ['running.json', ADDRESS_FILE].every((name) => existsSync(join(stateFolderOf(), name)));
  if (mayRun && (await isAccepted(() => connectionOf(flags, env)))) return connectionOf(flags, env);
  const toDev = () => ({ control: dev.control, token: validateToken(secret || dev.token) });
  return (await isAccepted(toDev)) ? toDev() : connectionOf(flags, env);
}

/** As `findConnection`, for a command that sends no token. */
export async function findControl(flags: ConnectionFlags, env: NodeJS.ProcessEnv): Promise<string> {
  const url = flags.url ?? (flags.state === undefined ? env.ROUNDEL_URL : undefined);
  if (url) return controlOf(url);
  const local = textOf(join(stateFolderOf(flags.state), ADDRESS_FILE));
  return findConnection(flags, env).then(
    ({ control }) => control,
    (error: unknown) => local ?? Promise.reject(error),
  );
}

/** Whether an edge responds there and knows the token, even if that has few rights. */
async function isAccepted(connection: () => Connection): Promise<boolean> {
  try {
    await (await connect(connection(), () => {})).history();
    return true;
  } catch (error) {
    return error instanceof ApiError && error.problem !== null && error.status !== 401;
  }
}

/** A token from a state directory goes only to the address of that directory's edge. */
function connectionOf({ url, token, state }: ConnectionFlags, env: NodeJS.ProcessEnv): Connection {
  const given = url ?? (state === undefined ? env.ROUNDEL_URL : undefined);
  const secret = token ?? env.ROUNDEL_TOKEN;
  const folder = stateFolderOf(state);
  const control = textOf(join(folder, ADDRESS_FILE));
  if (given !== undefined && given !== '') {
    if (!secret)
      throw new Failure('usage', `No token for ${plain(given)}: give --token, or set ROUNDEL_TOKEN`);
    const named = controlOf(given);
    // A server that has ended leaves its address behind, which another may have taken.
    const isLocal = named === control && serverPidOf(folder) !== null;
    return { control: named, token: validateToken(secret), ...(isLocal && { state: folder }) };
  }
  if (control === null) {
    throw new Failure(
      'no-edge',
      `Cannot tell which edge is meant: none was started with the state directory ${folder}, or you may not read it; give --url and --token, or set ROUNDEL_URL and ROUNDEL_TOKEN`,
    );
  }
  const adminToken = secret || env.ROUNDEL_ADMIN_TOKEN || textOf(join(folder, 'admin-token'));
  if (adminToken) return { control, token: validateToken(adminToken), state: folder };
  throw new Failure(
    'no-edge',
    `No token for the edge at ${plain(control)}: ${folder} has no readable admin-token; give --token, or set ROUNDEL_TOKEN`,
  );
}

const timeoutMsOf = (url: string): number =>
  TIMEOUT_MS + (new URL(url).searchParams.has('wait') ? CONFIG_MS_MAX : 0);

// No redirects: the token is for this address only.
const send = (url: string, init: FetchInit) =>
  fetch(url, { redirect: 'manual', signal: AbortSignal.timeout(timeoutMsOf(url)), ...init });

/** Passes on the warnings of every response, so that no command can drop them. */
class WarningClient extends ApiClient {
  readonly #warn: Warn;

  constructor({ control, token }: Connection, warn: Warn) {
    super({ baseUrl: control, token, fetch: send });
    this.#warn = warn;
  }

  override async json<T>(path: string, options?: CallOptions): Promise<T> {
    const body = await super.json<T>(path, options);
    passWarnings(body, this.#warn);
    return body;
  }
}

export function passWarnings(body: unknown, warn: Warn): void {
  const warnings = (body as { warnings?: unknown } | null)?.warnings;
  if (!Array.isArray(warnings)) return;
  for (const warning of warnings as (string | FieldErrors[number])[]) {
    // Those of a purge are sentences.
    if (typeof warning === 'string') warn('', plain(warning));
    else warn(warning.path, warning.message);
  }
}

/**
 * First sends a request without the token, which an edge refuses with a problem document. So a mistyped URL gets
 * neither the token nor a write, and its 200 is not taken for success.
 */
export async function connect(connection: Connection, warn: Warn): Promise<ApiClient> {
  try {
    await refusalAt(connection.control);
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    // An edge that is restarting: some commands retry.
    const isTransient = error.status === 0 ? !isTimeout(error) : error.status >= 500;
    if (!isTransient) throw error;
  }
  return new WarningClient(connection, warn);
}

/** The headers of the admin API's response to a request without a token. Throws an ApiError for any other response. */
export async function refusalAt(control: string, headers: Record<string, string> = {}): Promise<Headers> {
  let received = new Headers();
  const anonymous = new ApiClient({
    baseUrl: control,
    async fetch(url, init) {
      const response = await send(url, init);
      received = response.headers;
      return response;
    },
  });
  try {
    const response = await anonymous.request('/v1/status', { headers });
    await response.body?.cancel();
    throw new ApiError(response.status, 'Not from the admin API');
  } catch (error) {
    if (error instanceof ApiError && error.problem !== null) return received;
    throw error;
  }
}

const isTimeout = ({ cause }: ApiError): boolean => cause instanceof Error && cause.name === 'TimeoutError';

/** A failed call becomes the Failure that ends the command; other errors stay as they are. */
export function toFailure(error: unknown, { control }: Pick<Connection, 'control'>): unknown {
  if (!(error instanceof ApiError)) return error;
  const { status, problem } = error;
  if (problem) {
    const { title, detail, errors } = problem;
    const isRepeated = error.code === 'bad-json' || detail.toLowerCase().includes(title.toLowerCase());
    return new Failure(error.code, isRepeated ? plain(detail) : `${plain(title)}: ${plain(detail)}`, errors);
  }
  if (status >= 500)
    return new Failure('unreachable', `Status ${status} from ${control}, not from an edge: is it running?`);
  if (status !== 0) {
    const kind = status >= 300 && status < 400 ? 'redirect' : 'response';
    const challenge =
      status === 403
        ? '. On Cloudflare, the zone may have challenged the request: see Security Events, and turn off Bot Fight Mode'
        : '';
    return new Failure(
      'not-an-edge',
      `${control} is not an edge's admin API (${kind} with status ${status}): check the scheme, host and path of the URL${challenge}`,
    );
  }
  if (isTimeout(error))
    return new Failure(
      'unreachable',
      `The request to ${control} timed out; a change may still have been applied`,
    );
  const cause = (error.cause as { cause?: { code?: string } } | undefined)?.cause;
  const reason = cause?.code ?? plain(sentenceOf(cause ?? error.cause));
  const advice = reason.startsWith('ERR_SSL') ? 'without TLS, write http:// in the URL' : 'is it running?';
  const doubt = ['ECONNRESET', 'UND_ERR_SOCKET'].includes(reason)
    ? ' A change may still have been applied'
    : '';
  return new Failure('unreachable', `No edge responds at ${control} (${reason}): ${advice}${doubt}`);
}

function validateToken(token: string): string {
  if (/^[\t -~\x80-\xff]+$/.test(token.trim())) return token.trim();
  throw new Failure('usage', 'Invalid token: it contains a character that an HTTP header cannot carry');
}

function textOf(file: string): string | null {
  try {
    return readNamedText(file).trim() || null;
  } catch {
    return null;
  }
}

/** People give the address of the site, or that of the control plane. */
function controlOf(text: string): string {
  const hasScheme = /^[a-z][a-z\d+.-]*:\/\//i.test(text);
  const url = hasScheme ? text : `https://${text}`;
  if (!/^https?:/i.test(url) || !URL.canParse(url))
    throw new Failure('usage', `${plain(JSON.stringify(text))} is not an http or https URL`);
  const { origin, pathname } = new URL(url);
  const path = pathname.replace(/\/+$/, '').replace(/\/v1$/, '');
  return `${origin}${path || '/_roundel'}`;
}

// Which edge the command line talks to, and with which token: given, from the environment, or those of an edge that runs here.
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { plain } from '../../core/text/plain-text.ts';
import { ApiClient, ApiError } from '../../worker/api/client.ts';
import { callersFolder, isPackage, repository } from '../support/repository.ts';
import { StartError } from '../support/start-error.ts';

export interface Named {
  readonly url?: string;
  readonly token?: string;
  readonly state?: string;
}

export interface Connection {
  /** Of the control plane, without a slash at the end. */
  readonly control: string;
  readonly token: string;
}

/** Longer than the slowest call, a purge. */
const TIMEOUT_MS = 30_000;

/** The file of a state folder that says where its edge listens. */
export const ADDRESS_FILE = 'control-url';

/** Throws a StartError that says what is missing. A token that was found here goes to the edge of its folder only. */
export function connectionOf({ url, token, state }: Named, env: NodeJS.ProcessEnv): Connection {
  const given = url ?? (state === undefined ? env.ROUNDEL_URL : undefined);
  const secret = token ?? env.ROUNDEL_TOKEN;
  if (given !== undefined && given !== '') {
    if (secret) return { control: controlOf(given), token: secret };
    throw new StartError(`Cannot ask ${given} without a token: give --token, or set ROUNDEL_TOKEN`);
  }
  const folder = resolve(callersFolder(), state ?? join(isPackage ? '.' : repository, '.roundel/state'));
  const control = textOf(join(folder, ADDRESS_FILE));
  const kept = secret ?? env.ROUNDEL_ADMIN_TOKEN ?? textOf(join(folder, 'admin-token'));
  if (control !== null && kept !== null) return { control, token: kept };
  throw new StartError(
    `Cannot tell which edge is meant: none was started with the state folder ${folder}; give --url and --token, or set ROUNDEL_URL and ROUNDEL_TOKEN`,
  );
}

export const clientFor = ({ control, token }: Connection): ApiClient =>
  new ApiClient({
    baseUrl: control,
    token,
    // No redirects: the token is for this address only.
    fetch: (url, init) => fetch(url, { redirect: 'error', signal: AbortSignal.timeout(TIMEOUT_MS), ...init }),
  });

/** A failed call becomes the StartError that ends the command; other errors stay as they are. */
export function explained(error: unknown, { control }: Connection): unknown {
  if (!(error instanceof ApiError)) return error;
  const { status, problem } = error;
  if (problem) return new StartError(`${plain(problem.title)}: ${plain(problem.detail)}`);
  if (status !== 0) return new StartError(`The edge answered ${status}: is the address right?`);
  const code = (error.cause as { cause?: { code?: string } } | undefined)?.cause?.code;
  return new StartError(`No edge answers at ${control}${code ? ` (${code})` : ''}: is it running?`);
}

function textOf(file: string): string | null {
  try {
    return readFileSync(file, 'utf8').trim() || null;
  } catch {
    return null;
  }
}

/** People give the address of the site, or that of the control plane. */
function controlOf(text: string): string {
  const withScheme = /^https?:\/\//i.test(text) ? text : `https://${text}`;
  if (!URL.canParse(withScheme)) throw new StartError(`Cannot ask ${JSON.stringify(text)}: it is no URL`);
  const { origin, pathname } = new URL(withScheme);
  const path = pathname.replace(/\/+$/, '').replace(/\/v1$/, '');
  return `${origin}${path || '/_roundel'}`;
}

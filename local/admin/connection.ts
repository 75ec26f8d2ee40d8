// Which edge the command line talks to, and with which token: given, from the environment, or those of an edge that runs here.
import { readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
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

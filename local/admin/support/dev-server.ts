// Where `npm run dev` serves the admin API of a project or a clone, and with which token.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { readDevVars } from '../../start/config/secrets.ts';
import { isPackage, repository } from '../../support/repository.ts';
import { readableWranglerFileIn, tableOf } from '../../support/wrangler-file.ts';

/** The admin token of a clone without .dev.vars. */
export const DEV_TOKEN = 'dev-token';
export const DEV_STATE = '.roundel/dev';
const WRANGLER_PORT = 8787;

/** Null unless wrangler has run in the folder, and has a token. */
export function devServerOf(
  folder: string,
  env: NodeJS.ProcessEnv,
): { control: string; token: string } | null {
  const isClone = !isPackage && join(folder, '/') === repository;
  const states = isClone ? [DEV_STATE, '.wrangler/state'] : ['.wrangler'];
  const file = states.some((state) => existsSync(join(folder, state))) && readableWranglerFileIn(folder);
  if (!file) return null;
  const variables = { ...tableOf(file.fields.vars), ...readDevVars(folder, () => {}) };
  const token = variables.ROUNDEL_ADMIN_TOKEN || (isClone && (env.ROUNDEL_ADMIN_TOKEN || DEV_TOKEN));
  if (typeof token !== 'string') return null;
  const port = Number(tableOf(file.fields.dev).port ?? WRANGLER_PORT);
  const { origin, pathname } = new URL(`http://localhost:${port}/${variables.ROUNDEL_PREFIX || '_roundel'}`);
  return { control: `${origin}/${pathname.replaceAll(/^\/+|\/+$/g, '')}`, token };
}

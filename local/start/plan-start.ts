// Decides what a start will run, from its flags, environment, files and state directory. It opens no port and starts no
// workerd: first-start.ts and successor-start.ts carry the plan out.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { callersFolder } from '../support/repository.ts';
import { objectFiles } from '../workerd/object-files.ts';
import type { StateFolder } from '../workerd/state-folder.ts';
import { workerSettings } from '../workerd/worker-settings.ts';
import { chooseFile, configOfOrigins, type StateKind } from './choose-config.ts';
import { type ClusterOptions, clusterKeyOf } from './cluster/cluster-options.ts';
import { checkStateFits } from './cluster/cluster-state.ts';
import { PROJECT_FILE } from './config/config-bytes.ts';
import type { InitialConfig } from './config/initial-config.ts';
import { hasEditedWorker } from './config/own-worker.ts';
import { readDevVars, secretsOf, settingsIn, shadowedIn } from './config/secrets.ts';
import { warn } from './start-context.ts';
import type { StartOptions } from './start-options.ts';

export interface StartPlan {
  readonly options: StartOptions;
  readonly state: StateFolder;
  /** The configuration of a file or of `--origin`. */
  readonly given: InitialConfig | null;
  /** Whether the mock origins run from the start. */
  readonly hasMocks: boolean;
  /** The `ROUNDEL_` variables that the user has set. */
  readonly settings: Readonly<Record<string, string>>;
  /** Those, the generated secret of sticky sessions, and the secrets that a configuration may name. */
  readonly variables: Readonly<Record<string, string>>;
  readonly adminToken: string;
  /** Whether .dev.vars has another admin token, which only `wrangler dev` takes. */
  readonly hasOtherDevToken: boolean;
  readonly cluster?: (ClusterOptions & { readonly key: string }) | undefined;
  /** The variables to which .dev.vars has given other values since the start. */
  changedSecrets(): string[];
}

/** Throws a StartError. A mistake in a variable or file does so before `openState` creates or waits for anything. */
export async function planStart(
  options: StartOptions,
  openState: () => Promise<StateFolder>,
): Promise<StartPlan> {
  const folder = callersFolder();
  const devVars = readDevVars(folder, warn);
  const { taken, ignored } = settingsIn(devVars, process.env);
  const settings = workerSettings({ ...process.env, ...taken });
  const cluster = options.cluster && { ...options.cluster, key: clusterKeyOf(process.env) };
  // The Worker has no use for it.
  if (cluster) delete settings.ROUNDEL_CLUSTER_KEY;
  const file = chooseFile(options, folder);
  const state = await openState();
  checkStateFits(state, cluster?.bucket ?? null);
  const given = options.origins ? configOfOrigins(options.origins, state.path, kindOf(state, cluster)) : file;
  if (ignored.length > 0)
    warn(`${ignored.join(', ')} in .dev.vars: only for wrangler dev; this server reads the environment`);
  if (options.origins && existsSync(join(folder, PROJECT_FILE)))
    warn(`ignoring ${PROJECT_FILE}: to use it, stop the server and start it without --origin`);
  if (hasEditedWorker(folder))
    warn(
      'ignoring your code in worker.ts, including any access checks: only `npm run dev` and Cloudflare run it',
    );
  const variables = { ...secretsOf(process.env, devVars), ...settings };
  const shadowed = shadowedIn(devVars, variables);
  if (shadowed.length > 0)
    warn(`ignoring ${shadowed.join(', ')} in .dev.vars: the server's environment has another value`);
  const adminToken = settings.ROUNDEL_ADMIN_TOKEN ?? state.adminToken();
  // The servers of a cluster must share theirs.
  const affinitySecret = settings.ROUNDEL_AFFINITY_SECRET || cluster ? null : state.affinitySecret();
  return {
    options,
    state,
    given,
    hasMocks: options.mocks && (given === null || options.isMockPortGiven),
    settings,
    variables: { ...variables, ...(affinitySecret && { ROUNDEL_AFFINITY_SECRET: affinitySecret }) },
    adminToken,
    hasOtherDevToken: (devVars.ROUNDEL_ADMIN_TOKEN || adminToken) !== adminToken,
    cluster,
    changedSecrets() {
      const [before, after] = [devVars, readDevVars(folder, () => {})].map((file) => ({
        ...secretsOf(process.env, file),
        ...settingsIn(file, process.env).taken,
      }));
      return Object.keys({ ...before, ...after }).filter((name) => before?.[name] !== after?.[name]);
    },
  };
}

function kindOf({ objectsFolder }: StateFolder, cluster: ClusterOptions | undefined): StateKind {
  if (cluster) return 'cluster';
  return objectFiles(objectsFolder).length === 0 ? 'new' : 'existing';
}

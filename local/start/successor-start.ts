// Carries out the start of a successor in `roundel restart`. Whatever can refuse the restart does so before the
// predecessor retires, and if possible before it is disturbed at all.

import { CONFIG_MS_MAX } from '../../core/control-plane/directory/snapshot-age.ts';
import { askForRoom } from '../disk/disk-service.ts';
import { StartError, sentenceOf } from '../support/start-error.ts';
import { versionOfPackage } from '../support/version-of-package.ts';
import { type Control, clientOf, startTimeoutMs } from '../workerd/call-edge.ts';
import { rolesOf } from '../workerd/edge-processes.ts';
import { type ServeOptions, serveEdge } from '../workerd/serve-edge.ts';
import { canCallOnSockets } from '../workerd/socket-calls.ts';
import { PROJECT_FILE } from './config/config-bytes.ts';
import { configSteps, decideOn, LACKS_RULES } from './config/initial-config.ts';
import { secretsToBorrow } from './config/needed-secrets.ts';
import { checkLater } from './config/run-check.ts';
import { withRetries } from './config/with-retries.ts';
import { startHostServices } from './host-services.ts';
import type { StartPlan } from './plan-start.ts';
import { readDescription } from './restart/description.ts';
import { offerHandover, takeOver } from './restart/handover.ts';
import { nextOf, type Succession, send } from './restart/handover-messages.ts';
import { rehearse } from './restart/rehearsal.ts';
import { flagsOf, publishEdge, type RunningEdge, superviseEdge } from './run-edge.ts';
import { notify, type StartContext, warn } from './start-context.ts';

export async function successorStart(
  plan: StartPlan,
  succession: Succession,
  context: StartContext,
): Promise<RunningEdge> {
  const { options, state, given } = plan;
  const generation = { number: succession.generation, socketFolder: succession.socketFolder };
  const old = await readDescription(generation.socketFolder);
  // The two releases run side by side during the handover. Release 0.4.0 does not describe itself.
  if (old === null || /^0\.[0-8]\./.test(old.release.version)) {
    const running =
      old === null
        ? 'the server does not name its release'
        : `the server runs release ${old.release.version}`;
    throw new StartError(
      `${running}, and only 0.9.0 and later can hand over to this one. Stop the server and start it again, which keeps its data`,
    );
  }
  if (old.disk) await askForRoom(old.disk);
  const { upload, report } = configSteps(given, state.path, warn);
  const secretsOf = async (config: object, variables: StartPlan['variables'] | null) => ({
    inUse: await secretsIn(JSON.stringify(config)),
    old: variables,
    own: plan.variables,
  });
  const secrets = old.config ? await secretsOf(old.config, old.variables) : null;
  const borrowed = secrets ? secretsToBorrow({ ...secrets, wanted: [] }) : {};
  if (!canCallOnSockets)
    warn(
      'warning: without Linux and node:ffi, a restart can fail the requests of connections that open just then',
    );
  const running = { ...plan, variables: { ...plan.variables, ...borrowed } };
  const services = await startHostServices(running, generation, context, {
    dashboardPort: old.dashboardPort,
  });

  const isChangedAt = async (control: Control) =>
    given !== null && (await decideOn(withRetries(control), given, state.path)).decision === 'changed';
  const { isChanged, needsFile } = await rehearse(
    services.serving,
    isChangedAt,
    preparing(configSteps(given, state.path, () => {}, true).upload),
  );
  const changed = isChanged && given?.type === 'file' ? given : null;
  const wanted = changed && (await secretsIn(changed.text));
  const checkSecrets = (known: NonNullable<typeof secrets>) =>
    secretsToBorrow({ ...known, wanted: wanted ?? known.inUse });
  if (secrets) checkSecrets(secrets);
  for (const name of Object.keys(borrowed))
    warn(`${name} stays until the next restart, since the previous configuration needs it`);
  // Visitors must meet neither a configuration that this release cannot use, nor an older one than they have had.
  const prepare = needsFile || (isChanged && old.isOnCopy) ? preparing(upload) : null;
  const inherited = await takeOver(process);
  const roles = rolesOf(succession.processes);
  const edge = await serveEdge({
    ...services.serving,
    roles,
    prepare,
    generation: { ...generation, inherited },
  });
  try {
    const api = clientOf(withRetries(edge.control));
    if (!secrets) checkSecrets(await secretsOf((await api.config()).config, null));
    if (changed) {
      // Only the Directory knows whether the file suits the stored shards.
      const { errors } = await api.putConfig(JSON.parse(changed.text), { dryRun: true });
      const fields = errors.map(({ path, message }) => `${path}: ${message}`);
      if (fields.length > 0) throw new Error(`Cannot use ${changed.path}: ${fields.join('; ')}`);
    }
  } catch (error) {
    // Not a drain, which would close the ports for the predecessor too.
    await edge.workerd.stop();
    throw new StartError(sentenceOf(error));
  }
  const supervised = await superviseEdge(running, services, edge, context);
  const retired = nextOf(process, 'retired', 'gone');
  send(process, { type: 'ready' });
  await retired;

  let problem: string | null = null;
  try {
    // Only now, since the old processes may lack a secret that the file names.
    let decision = isChanged && !prepare ? await upload?.(withRetries(untilApplied(edge.control))) : null;
    // An unchanged file is recorded too, unless a reload has overtaken it since the rehearsal.
    if (!isChanged && !(await isChangedAt(edge.control)))
      decision = await upload?.(withRetries(edge.control));
    if (decision === 'blocked')
      throw new Error(
        `Cannot use the new configuration: ${LACKS_RULES}. Copy that from \`roundel config get\`, or remove it with \`roundel config put\``,
      );
    supervised.events.post('reload-succeeded', 'config');
  } catch (error) {
    problem = `${sentenceOf(error)}; the new process serves the previous configuration`;
    notify(problem);
    const reason = 'the edge rejected it; stderr has the details';
    supervised.events.post('reload-failed', 'config', { path: options.config ?? PROJECT_FILE, reason });
  }
  await report(edge.control, flagsOf(plan));
  const published = await publishEdge(running, supervised, context);
  offerHandover(process, edge, supervised.supervisor, context.onRetired);
  notify(`restarted: release ${versionOfPackage()} serves, supervised by PID ${process.pid}`);
  send(process, { type: 'done', problem });
  return published;
}

const preparing = (upload: ServeOptions['prepare']) =>
  upload ? (control: Control) => upload(withRetries(control)) : null;

/** Whether this release can use the stored configuration is for the rehearsal to find out. */
const secretsIn = (text: string) =>
  checkLater(text, 'of the server').then(
    ({ secrets }) => secrets,
    (error: unknown) => {
      warn(`warning: the secrets are unchecked: ${sentenceOf(error)}`);
      return [];
    },
  );

/** Makes an upload wait until every process serves it. */
const untilApplied =
  (control: Control): Control =>
  (path, call) =>
    path === '/v1/config' && call?.method === 'PUT'
      ? control(`${path}?wait=1`, { ...call, timeoutMs: startTimeoutMs() + CONFIG_MS_MAX })
      : control(path, call);

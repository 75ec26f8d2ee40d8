// What every supervisor does once its workerd processes run: it supervises them, prints their events, publishes the
// address, and reloads.

import { once } from 'node:events';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { monitorDisk } from '../disk/disk-monitor.ts';
import { EventPoster } from '../supervision/event-poster.ts';
import { monitorState } from '../supervision/state-monitor.ts';
import { Supervisor } from '../supervision/supervisor.ts';
import { ADDRESS_FILE } from '../support/address-file.ts';
import { overwriteFile, unlessFull } from '../support/overwrite-file.ts';
import { ROUNDEL } from '../support/repository.ts';
import { shellQuoted } from '../support/shell-quoted.ts';
import { sentenceOf } from '../support/start-error.ts';
import { bracketed, clientOf } from '../workerd/call-edge.ts';
import type { ServedEdge } from '../workerd/serve-edge.ts';
import { secretsAdvice } from './config/config-warnings.ts';
import { appliedFile, isSameConfig } from './config/initial-config.ts';
import { reloadConfig } from './config/reload-config.ts';
import { recordStop, reportDowntime } from './downtime.ts';
import type { HostServices } from './host-services.ts';
import { EventPrinter } from './output/event-printer.ts';
import type { StartPlan } from './plan-start.ts';
import { serveDescription } from './restart/description.ts';
import { log, notify, type StartContext, warn, warnings } from './start-context.ts';

/** An idle edge has stopped by then, without a message. */
const QUIET_DRAIN_MS = 500;
/** A server that stays in the cluster's list makes `?wait=1` fail, so even an immediate stop tries to leave it. */
const LEAVE_MS = 500;
const MONITOR_INTERVAL_MS = 1_000;

export interface Supervised {
  readonly edge: ServedEdge;
  readonly services: HostServices;
  readonly supervisor: Supervisor;
  readonly events: EventPoster;
}

export async function superviseEdge(
  { options: { drainSeconds }, state, adminToken, cluster }: StartPlan,
  services: HostServices,
  edge: ServedEdge,
  context: StartContext,
): Promise<Supervised> {
  const { lifecycle, undo } = context;
  // The first process outlives its supervisor, whose monitors end here.
  const untilNextRound = (): Promise<void> =>
    pause(MONITOR_INTERVAL_MS, undefined, { ref: false }).then(() =>
      lifecycle.state === 'retired' ? new Promise(() => {}) : undefined,
    );
  const events = new EventPoster({ ...edge, server: cluster?.server }, untilNextRound);
  const { member } = services;
  services.connect(edge, events);
  const supervisor = new Supervisor({
    edge: member ? member.monitor.withGuardedRestarts(edge) : edge,
    lifecycle,
    events,
    notify,
    drainSeconds,
    isInCluster: !!member,
    hasAdmission: 'ROUNDEL_ADMISSION' in services.serving.variables,
  });
  undo.push(() => drain(supervisor, drainSeconds, context, member));
  await Promise.all([supervisor.start(), services.diskKeeper.finishResets()]);
  try {
    // No earlier, since a failed restart leaves the old token in use.
    state.retireAdminToken(adminToken);
  } catch (error) {
    warn(`warning: cannot delete the replaced admin token: ${sentenceOf(error)}`);
  }
  // The state directory of a member holds only copies.
  if (member) void member.monitor.run(edge, events);
  else void monitorState(state, events, notify, untilNextRound);
  if (!services.isOnCopy && !member)
    void monitorDisk({ state, keeper: services.diskKeeper, events, notify, wait: untilNextRound });
  return { edge, services, supervisor, events };
}

async function drain(
  supervisor: Supervisor,
  seconds: number,
  { lifecycle, stopAtOnce }: StartContext,
  member: HostServices['member'],
): Promise<void> {
  await member?.monitor.announceStop(stopAtOnce);
  const notice = setTimeout(
    notify,
    QUIET_DRAIN_MS,
    `draining: requests in flight have up to ${seconds} s${lifecycle.state === 'retired' ? '' : '; a second signal stops immediately'}`,
  );
  const limit = pause(seconds * 1_000, `the drain timeout of ${seconds} s has expired`, {
    signal: stopAtOnce,
  });
  const reason = await Promise.race([supervisor.drain(), limit.catch(() => 'second signal')]);
  clearTimeout(notice);
  if (reason) notify(`${reason}: closing the remaining connections`);
  if (member && !stopAtOnce.aborted) {
    notify('handing the objects to the other servers');
    await Promise.race([member.leave().then(() => supervisor.handOver()), once(stopAtOnce, 'abort')]);
  } else if (member) await Promise.race([member.leave(), pause(LEAVE_MS)]);
  await supervisor.kill();
}

export type RunningEdge = Awaited<ReturnType<typeof publishEdge>>;

/** The configuration file in use, once the start has applied it. */
export const fileOf = ({ given, state }: StartPlan) => appliedFile(given, state.path);

/** What selects this server in a command. */
export const flagsOf = ({ options }: StartPlan) =>
  options.state === null ? '' : ` --state ${shellQuoted(options.state)}`;

/** Call when the configuration is in place. `onNews` follows each batch of events. */
export async function publishEdge(
  plan: StartPlan,
  { edge, services, events }: Supervised,
  { lifecycle, undo }: StartContext,
  onNews = () => {},
) {
  const { options, state, given, variables } = plan;
  const { control } = edge;
  const { dashboard } = services;
  await dashboard.serve(edge);
  // Before the drain, since a successor waits for the port.
  undo.push(dashboard.close);
  // This resolves an incident that an earlier run may have left open.
  if ((options.accessLog ?? '-') === '-') events.post('disk-recovered', 'access-log', {});
  await reportDowntime(state.path, events);
  undo.push(() => (lifecycle.state === 'retired' ? undefined : recordStop(state.path)));
  const file = fileOf(plan);
  const current = await configInUse(edge);
  const reload = async () => {
    const secrets = plan.changedSecrets();
    if (secrets.length > 0) notify(`warning: ${secretsAdvice(secrets, flagsOf(plan))}`);
    if (services.isOnCopy)
      return notify('reload failed: the disk is full; a stop and start applies the file');
    if (file === null) return notify('no configuration to reload: started without --config');
    // Log rotation sends this signal too, on servers whose file may be old.
    if (plan.cluster)
      return notify(
        `in a cluster, SIGUSR2 only reopens the access log: \`${ROUNDEL} reload${flags}\` applies the file`,
      );
    await reloadConfig({ path: file.path, statePath: state.path, control, events, notify });
  };
  const flags = flagsOf(plan);
  const isChanged = given?.type === 'origins' && current !== null && !isSameConfig(current, given);
  if (isChanged) {
    warn(
      'the running configuration is kept, although it differs from the one that these origins give: ' +
        `${ROUNDEL} config history${flags} lists its versions`,
    );
  }
  if (options.backups !== null && current !== null && current.backup === undefined) {
    warn(
      '--backups stays empty until the configuration enables backups: add "backup": {"everyHours": 24, "keep": 7}',
    );
  }
  // Before the address is announced, or a change made at once would count as history and not be printed.
  const printer = new EventPrinter({
    control,
    log: (line) => {
      if (!lifecycle.isOver) log(line);
    },
    hint: `roundel: for details and next steps, run ${ROUNDEL} status${flags}`,
    onNews,
  });
  await printer.start();
  undo.push(() => printer.stop());
  const url = publicUrl(edge, options.host);
  // The CLI finds the local server by this file.
  unlessFull(() => overwriteFile(join(state.path, ADDRESS_FILE), `${url}${edge.prefix}\n`));
  const { generation } = services.serving;
  if (generation) {
    const describe = async () => ({
      variables,
      warnings,
      isOnCopy: services.isOnCopy,
      disk: services.serving.disk,
      dashboardPort: dashboard.port,
      dashboardUrl: dashboard.url,
      changedSecrets: plan.changedSecrets(),
      file: file?.path ?? null,
      config: await configInUse(edge),
    });
    await serveDescription(generation, describe).then(
      (close) => undo.push(close),
      (error) => notify(`warning: roundel restart cannot check its result: ${sentenceOf(error)}`),
    );
  }
  return {
    url,
    dashboardUrl: dashboard.url,
    current,
    isChanged,
    reload,
    reopenLog: async () => services.accessLog?.reopen(),
  };
}

const publicUrl = (edge: ServedEdge, host: string) =>
  host === 'localhost' ? `http://${bracketed(host)}:${edge.ports[0]}` : (edge.urls[0] ?? '');

/** Null if it cannot be read. */
export const configInUse = ({ control }: Pick<ServedEdge, 'control'>) =>
  clientOf(control)
    .config()
    .then(
      ({ config }) => config,
      () => null,
    );

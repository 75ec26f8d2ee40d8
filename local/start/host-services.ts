// Starts what the workerd processes need from their supervisor: the access log, the backup folder, disk space, and the
// content of the configuration file.

import { randomUUID } from 'node:crypto';
import { resolve } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { prefixOf } from '../../core/http/url/control-prefix.ts';
import { isAccessLine } from '../../core/monitoring/access-line.ts';
import { serveBackupFolder } from '../backup/backup-folder.ts';
import { findBundle } from '../bundle/find-bundle.ts';
import { openDashboard } from '../dashboard/own-dashboard.ts';
import { DiskKeeper } from '../disk/disk-keeper.ts';
import { serveDiskSpace } from '../disk/disk-service.ts';
import { whyNoDiversion } from '../supervision/admission/diversion.ts';
import type { EventPoster } from '../supervision/event-poster.ts';
import { callersFolder } from '../support/repository.ts';
import { type Generation, pathOf } from '../workerd/edge-processes.ts';
import { startGuard, stopGuard } from '../workerd/guard.ts';
import type { ServedEdge, ServeOptions } from '../workerd/serve-edge.ts';
import type { StateCopy } from '../workerd/state-copy.ts';
import { ClusterMember } from './cluster/cluster-member.ts';
import { serveConfigFile } from './config/file-service.ts';
import { checkDescriptorLimit } from './host/preflight.ts';
import { openAccessLog } from './output/access-log.ts';
import type { StartPlan } from './plan-start.ts';
import { log, notify, type StartContext } from './start-context.ts';

const FLUSH_TIMEOUT_MS = 2_000;

export type HostServices = Awaited<ReturnType<typeof startHostServices>>;

interface Inherited {
  /** Of a state directory whose disk is full. */
  readonly copy?: StateCopy | null;
  /** Where a predecessor serves the dashboard. */
  readonly dashboardPort?: number | undefined;
}

export async function startHostServices(
  { options, state, given, variables, settings, adminToken, cluster }: StartPlan,
  generation: Generation | undefined,
  { undo, undoAtExit }: StartContext,
  { copy = null, dashboardPort }: Inherited = {},
) {
  const folder = callersFolder();
  let connectEvents: (events: EventPoster) => void = () => {};
  const laterEvents = new Promise<EventPoster>((resolve) => {
    connectEvents = resolve;
  });
  const accessLog =
    options.accessLog === null
      ? null
      : await openAccessLog(options.accessLog, folder, {
          notify,
          onDisk: (type, path) =>
            void laterEvents.then((events) => events.post(type, 'access-log', { path })),
        });
  (options.accessLog === '-' ? undoAtExit : undo).push(() =>
    Promise.race([accessLog?.close(), pause(FLUSH_TIMEOUT_MS)]),
  );
  checkDescriptorLimit(notify);
  const whyUnprotected = options.plain ? 'it does not work in plain mode' : whyNoDiversion();
  if (whyUnprotected !== null) notify(`warning: overload protection is off, because ${whyUnprotected}`);
  // Early, since the first workerd waits for it.
  startGuard();
  undoAtExit.push(stopGuard);
  const diskKeeper = new DiskKeeper(state, notify, options.backups && resolve(folder, options.backups));
  const backups =
    options.backups === null
      ? null
      : await serveBackupFolder(
          resolve(folder, options.backups),
          state.path,
          generation && pathOf(generation, 'backups'),
          diskKeeper,
        );
  undo.push(() => backups?.close());
  const disk = await serveDiskSpace(() => diskKeeper.measureWithoutCache(), diskKeeper);
  const configFile = await serveConfigFile(state.path);
  undo.push(disk.close, configFile.close);
  const dashboard = await openDashboard({
    statePath: state.path,
    prefix: prefixOf(variables),
    inheritedPort: dashboardPort,
    notify,
  });
  undoAtExit.push(dashboard.close);
  const member =
    cluster &&
    generation &&
    new ClusterMember({
      ...cluster,
      settings,
      statePath: state.path,
      bucketSocket: pathOf(generation, 'bucket'),
      notify,
    });
  const serving: ServeOptions = {
    state: copy?.state ?? state,
    host: options.host,
    variables: {
      ...variables,
      ...copy?.variables,
      ROUNDEL_ADMIN_TOKEN: adminToken,
      ROUNDEL_DASHBOARD_URL: dashboard.url,
      ROUNDEL_HEARTBEAT_KEY: randomUUID(),
      ...(whyUnprotected === null ? { ROUNDEL_ADMISSION: 'yes' } : { ROUNDEL_NO_ADMISSION: whyUnprotected }),
      ...(member ? {} : { ROUNDEL_CORRUPTION_KEY: randomUUID() }),
      ...(accessLog ? { ROUNDEL_ACCESS_LOG: 'all' } : {}),
    },
    onLine: (line: string) => {
      if (accessLog && isAccessLine(line)) accessLog.write(line);
      else log(line);
    },
    generation,
    isPlain: options.plain,
    backupsSocket: backups?.socket,
    ...(member
      ? {
          cluster: {
            ...(await member.config()),
            join: (launch) => member.join(launch),
            leave: () => member.leave(),
          },
        }
      : { disk, configFile }),
    document: given ? JSON.parse(given.text) : undefined,
    ports: [options.port],
    redisPort: options.redisPort ?? undefined,
    // Here, so that writes do not wait for it in a restart.
    bundle: await findBundle({
      spareFolder: state.path,
      onBuild: () => notify('bundling the Worker (once after every change) …'),
    }),
  };
  return {
    serving,
    accessLog,
    diskKeeper,
    dashboard,
    member,
    isOnCopy: copy !== null,
    /** Call when the edge runs. */
    connect(edge: ServedEdge, events: EventPoster): void {
      if (!member) diskKeeper.connect(edge);
      connectEvents(events);
    },
  };
}

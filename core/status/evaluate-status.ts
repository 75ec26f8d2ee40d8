// Evaluates the status of a deployment: whether everything works, and if not, what is wrong and what to do, for people
// and programs.

import type { Status } from '../api/status.ts';
import { counted, plain } from '../text/plain-text.ts';
import { checkAlerts } from './check-alerts.ts';
import { checkBackup, checkHeldBackups, checkRestore } from './check-backup.ts';
import { checkConfig } from './check-config.ts';
import { checkEvictions, checkHost, checkOverload } from './check-incidents.ts';
import { checkPools } from './check-pools.ts';
import { checkPurges } from './check-purges.ts';
import { checkSecrets } from './check-secrets.ts';
import { checkJob, checkShards } from './check-shards.ts';
import { checkTraffic } from './check-traffic.ts';
import { Commands } from './commands.ts';
import type { Known, Problem } from './known.ts';

/** A longer list would not help the reader. */
const PROBLEMS_MAX = 100;

export type StatusReport = Omit<Status, 'problems'> & { readonly problems: readonly Problem[] };

/** `control`: URL of the control plane, used in the commands. */
export function evaluateStatus(known: Known, control: string): StatusReport {
  const commands = new Commands(control);
  const { pools, problems: ofPools } = checkPools(known, commands);
  const { shards, problems: ofShards } = checkShards(known, commands);
  const { traffic, problems: ofTraffic } = checkTraffic(known, commands);
  const found = [
    ...checkHost(known),
    ...checkUnresponsive(known),
    ...checkConfig(known, commands),
    ...checkSecrets(known),
    ...ofPools,
    ...ofShards,
    ...checkEvictions(known),
    ...checkJob(known, commands),
    ...checkPurges(known, commands),
    ...checkRestore(known, commands),
    ...checkHeldBackups(known, commands),
    ...checkBackup(known),
    ...checkOverload(known, commands),
    ...ofTraffic,
    ...checkAlerts(known),
  ];
  const errors = found.filter(({ severity }) => severity === 'error');
  const warnings = found.filter(({ severity }) => severity === 'warning');
  return {
    ok: errors.length === 0,
    summary: summaryOf(errors, warnings),
    problems: [...errors, ...warnings].slice(0, PROBLEMS_MAX),
    traffic,
    pools,
    shards,
    config: known.version.type === 'known' ? known.version.value : null,
    ...(known.job && { job: known.job }),
    ...(known.backup && { backup: known.backup.type === 'known' ? known.backup.value : null }),
    ...(known.heldBackups?.length ? { heldBackups: known.heldBackups } : {}),
  };
}

function summaryOf(errors: readonly Problem[], warnings: readonly Problem[]): string {
  const [first] = errors;
  if (first) {
    const more = errors.length + warnings.length - 1;
    return more === 0 ? first.what : `${first.what} (and ${counted(more, 'more problem')})`;
  }
  const [warning] = warnings;
  if (!warning) return 'All is well';
  const more = warnings.length === 1 ? '' : ` (and ${counted(warnings.length - 1, 'more warning')})`;
  return `Serving, with a warning: ${warning.what}${more}`;
}

const OBJECTS = {
  version: ['directory', 'error', 'the configuration and backend health are unknown'],
  pools: ['directory', 'error', 'the configuration and backend health are unknown'],
  shards: ['shards', 'error', 'it is unknown whether they accept writes'],
  purges: ['purge coordinator', 'error', 'purges fail'],
  backup: ['backup driver', 'warning', 'the backup status is unknown'],
  stats: ['telemetry', 'warning', 'recent requests and errors are unknown'],
  events: ['telemetry', 'warning', 'recent requests and errors are unknown'],
} as const;

/** One problem for each object that does not reply, since the rest of the status lacks its information. */
function checkUnresponsive(known: Known): Problem[] {
  const silent = new Map<string, Problem>();
  for (const [part, [subject, severity, effect]] of Object.entries(OBJECTS)) {
    const reply = known[part as keyof typeof OBJECTS];
    if (reply?.type !== 'silent' || silent.has(subject)) continue;
    silent.set(subject, {
      severity,
      subject,
      since: null,
      what: `No response from the ${subject}, so ${effect}: ${plain(reply.why)}`,
      todo:
        'Check again in a minute: this is temporary during a start or a deployment. If it persists, check the ' +
        'log: the output of `roundel start` or `npm start`, or `npx wrangler tail` on Cloudflare',
      event: null,
    });
  }
  return [...silent.values()];
}

// Runs all status checks on the collected inputs and builds the report of `GET status`: whether everything works, and
// if not, what is wrong and what to do.

import type { Status } from '../../control-plane/api/status.ts';
import { MISSING_BINDINGS_ADVICE } from '../../control-plane/directory/missing-bindings.ts';
import { counted, plain } from '../../support/text/plain-text.ts';
import { sentence } from '../../support/text/sentences.ts';
import { isFuture } from '../../support/time/clock-steps.ts';
import { byImpact } from './by-impact.ts';
import { checkAccess } from './check-access.ts';
import { checkAlerts } from './check-alerts.ts';
import { checkBackup, checkBackupLosses, checkHeldBackups, checkRestore } from './check-backup.ts';
import { checkCluster, TAKEOVER_ADVICE } from './check-cluster.ts';
import { checkConfig } from './check-config.ts';
import { checkDiscovery } from './check-discovery.ts';
import { checkAdmission, checkEvictions, checkHost, checkOverload } from './check-incidents.ts';
import { checkPools } from './check-pools.ts';
import { checkPurges } from './check-purges.ts';
import { checkSecrets } from './check-secrets.ts';
import { checkJob, checkShards } from './check-shards.ts';
import { checkTraffic, fiveMinutesOf } from './check-traffic.ts';
import { Commands } from './commands.ts';
import { graceAdvice } from './grace-advice.ts';
import { withPrimaryAdvice } from './primary-advice.ts';
import type { Problem, StatusInputs } from './status-inputs.ts';
import { withRecord } from './with-record.ts';

/** A longer list would not help the reader. */
const PROBLEMS_MAX = 100;

export type StatusReport = Omit<Status, 'problems'> & { readonly problems: readonly Problem[] };

/** `control`: URL of the control plane, used in the commands. */
export function evaluateStatus(inputs: StatusInputs, control: string): StatusReport {
  const { problems, traffic, sinceFailures, pools, shards } = runChecks(inputs, control);
  const shown = problems.filter(({ isHidden }) => !isHidden).map((problem) => withRecord(problem, inputs));
  const errors = shown.filter(({ severity }) => severity === 'error');
  const warnings = shown.filter(({ severity }) => severity === 'warning');
  return {
    ok: errors.length === 0,
    summary: summaryOf(errors, warnings),
    problems: [...errors, ...warnings].slice(0, PROBLEMS_MAX),
    ...(inputs.recorded && { history: inputs.recorded.history }),
    traffic,
    ...(sinceFailures && { sinceFailures }),
    ...(inputs.stats.type === 'known' && { fiveMinutes: fiveMinutesOf(inputs.stats.value, inputs) }),
    pools,
    shards,
    config: inputs.version.type === 'known' ? inputs.version.value : null,
    ...(inputs.job && { job: inputs.job }),
    ...(inputs.backup && { backup: inputs.backup.type === 'known' ? inputs.backup.value : null }),
    ...(inputs.heldBackups?.length ? { heldBackups: inputs.heldBackups } : {}),
  };
}

export function runChecks(collected: StatusInputs, control: string) {
  const inputs = withoutMisdatedEvents(collected);
  const commands = new Commands(control);
  const { pools, problems: poolProblems } = checkPools(inputs, commands);
  const { shards, problems: shardProblems } = checkShards(inputs, commands);
  const { problems: trafficProblems, ...figures } = checkTraffic(inputs, commands);
  const configProblems = inputs.isConfigLost ? [] : checkConfig(inputs, commands);
  const isUnreported = ({ subject }: Problem) => configProblems.every((other) => other.subject !== subject);
  const problems = [
    ...checkBindings(inputs),
    ...checkCluster(inputs),
    ...checkHost(inputs),
    ...checkUnresponsive(inputs),
    ...configProblems,
    ...checkAccess(inputs),
    ...checkSecrets(inputs),
    ...poolProblems,
    ...checkDiscovery(inputs, commands).filter(isUnreported),
    ...shardProblems,
    ...checkEvictions(inputs),
    ...checkJob(inputs, commands),
    ...checkPurges(inputs, commands),
    ...checkRestore(inputs, commands),
    ...checkHeldBackups(inputs, commands),
    ...checkBackupLosses(inputs, commands),
    ...checkBackup(inputs),
    ...checkOverload(inputs, commands),
    ...trafficProblems.map((problem) => withPrimaryAdvice(problem, inputs)),
    ...checkAlerts(inputs),
    ...checkAdmission(inputs),
  ].map((problem) => (isFuture(problem.since ?? 0, inputs.nowMs) ? { ...problem, since: null } : problem));
  return { problems, pools, shards, ...figures };
}

/**
 * Events that a clock that was ahead has dated would pass for the newest, and for recent. Their time may have come by
 * now, so they are also recognized by a correction that was recorded after them, with an earlier time.
 */
function withoutMisdatedEvents(inputs: StatusInputs): StatusInputs {
  const { events, nowMs } = inputs;
  if (events.type === 'silent') return inputs;
  const corrections = events.value.filter(({ type }) => type === 'clock-set-back');
  const value = events.value.filter(
    ({ id, at }) => !isFuture(at, nowMs) && !corrections.some((one) => one.id > id && isFuture(at, one.at)),
  );
  return { ...inputs, events: { ...events, value } };
}

function summaryOf(errors: readonly Problem[], warnings: readonly Problem[]): string {
  const [first, ...others] = byImpact([...errors, ...warnings]);
  if (!first) return 'All is well';
  const [start, noun] =
    errors.length > 0 ? ['', 'more problem'] : ['Serving, with a warning: ', 'more warning'];
  return `${start}${first.what}${others.length === 0 ? '' : ` (and ${counted(others.length, noun)})`}`;
}

function checkBindings({ missingBindings }: StatusInputs): Problem[] {
  if (!missingBindings) return [];
  const what = sentence(missingBindings);
  return [
    {
      kind: 'binding-missing',
      severity: 'error',
      subject: 'bindings',
      since: null,
      what,
      todo: MISSING_BINDINGS_ADVICE,
      event: null,
    },
  ];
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
function checkUnresponsive(inputs: StatusInputs): Problem[] {
  // The objects call each other, so one missing binding can silence any of them, and waiting would not help.
  if (inputs.missingBindings) return [];
  const todo = inputs.cluster
    ? TAKEOVER_ADVICE
    : 'Check again in a minute: this is temporary during a start or a deployment. If it persists, check the ' +
      'log: the output of `roundel start` or `npm start`, or `npx wrangler tail` on Cloudflare';
  const unresponsive = new Map<string, Problem>();
  for (const [part, [subject, severity, effect]] of Object.entries(OBJECTS)) {
    const reply = inputs[part as keyof typeof OBJECTS];
    if (reply?.type !== 'silent' || unresponsive.has(subject)) continue;
    unresponsive.set(subject, {
      ...(severity === 'error' && { kind: 'object-unresponsive' }),
      severity,
      subject,
      since: null,
      what: `No response from the ${subject}, so ${effect}: ${plain(reply.why)}`,
      todo: todo + (subject === 'shards' ? graceAdvice(inputs) : ''),
      event: null,
    });
  }
  return [...unresponsive.values()];
}

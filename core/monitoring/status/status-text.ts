// Formats the status for a terminal: a headline, then each problem with its reason, its age and the next step.

import type { ConfigChange, PastProblem } from '../../control-plane/api/status.ts';
import { counted, plain, visible } from '../../support/text/plain-text.ts';
import { formatDuration } from '../../support/text/sentences.ts';
import { costsOf, inPastTense, worstOf } from '../problems/past-problems.ts';
import { byImpact } from './by-impact.ts';
import type { StatusReport } from './evaluate-status.ts';
import { JOB_TITLES, jobProgress } from './job-sentences.ts';

/**
 * How the user invokes the CLI, for suggested commands: the command, such as "npm run -s roundel --", and the flags
 * that select the same edge, such as " --state s".
 */
export interface CliInvocation {
  readonly roundel: string;
  readonly flags: string;
}

/** O(length). */
export function statusText(status: StatusReport, nowMs: number, cli: CliInvocation): string {
  const { problems, ok } = status;
  const headline =
    problems.length === 0 ? 'All is well.' : ok ? 'Serving, with warnings:' : 'Problems found:';
  const problemLines = byImpact(problems).map(({ severity, impact, what, since, todo, change }) => {
    const age = since === null ? '' : ` (for ${formatDuration(nowMs - since)})`;
    const label = severity === 'error' ? 'ERROR  ' : impact === 'failures' ? 'FAILING' : 'warning';
    return `\n${label}  ${plain(what)}${age}${change && since !== null ? `\n  after  ${changeText(change, since)}` : ''}\n  to do  ${withCliCommands(todo, cli)}`;
  });
  return [
    headline,
    ...problemLines,
    ...historyLines(status.history ?? []),
    '',
    figures(status, nowMs),
    '',
  ].join('\n');
}

const HISTORY_SHOWN = 5;

const changeText = ({ version, at, by }: ConfigChange, since: number): string =>
  `configuration ${version}, applied by ${plain(by)} ${formatDuration(since - at)} earlier`;

function historyLines(history: readonly PastProblem[]): string[] {
  if (history.length === 0) return [];
  const lines = worstOf(history, HISTORY_SHOWN).flatMap((problem) => {
    const { since, endedAt, what, related, change } = problem;
    const began = `${new Date(since).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
    return [
      `  ${[began, `for ${formatDuration(endedAt - since)}`, ...costsOf(problem)].join(', ')}`,
      `    ${visible(inPastTense(what))}`,
      ...related
        .slice(0, 1)
        .map(
          (one) =>
            `    with   ${visible(inPastTense(one.what))}${related.length > 1 ? ` (and ${related.length - 1} more)` : ''}`,
        ),
      ...(change ? [`    after  ${changeText(change, since)}`] : []),
    ];
  });
  const more = history.length - HISTORY_SHOWN;
  return [
    '\nResolved in the last 24 hours:',
    ...lines,
    ...(more > 0 ? [`  and ${more} more: see --json`] : []),
  ];
}

function figures(status: StatusReport, nowMs: number): string {
  const { fiveMinutes, sinceFailures, pools, shards, config, backup, job, cluster } = status;
  const traffic = fiveMinutes ?? status.traffic;
  const usable = Object.entries(pools ?? {}).map(
    ([name, pool]) => `${plain(name)} ${pool.usable} of ${counted(pool.backends, 'backend')}`,
  );
  const unless = (isReachable: boolean) => (isReachable ? '' : ' (unreachable)');
  const percent = (ratio: number | null) => (ratio === null ? '–' : `${Math.round(1_000 * ratio) / 10} %`);
  return [
    traffic &&
      `${Math.round(10 * traffic.requestsPerSecond) / 10} requests/s, ` +
        `${sinceFailures ? '' : `${percent(traffic.errorRatio)} failed, `}${percent(traffic.hitRatio)} ` +
        `cache hit ratio (of cache lookups), p99 ${traffic.p99Ms ?? '–'} ms${fiveMinutes ? ', over five minutes' : ''}`,
    sinceFailures && `${percent(sinceFailures.errorRatio)} of all requests failed during the problem`,
    usable.length > 0 && usable.join(', '),
    shards && `${shards.working} of ${shards.total} shards accept writes`,
    cluster &&
      `servers ${cluster.servers.map(({ address, isReachable }) => `${plain(address)}${address === cluster.server ? ' (this one)' : unless(isReachable)}`).join(', ')}`,
    cluster && `bucket ${plain(cluster.bucket.url)}${unless(cluster.bucket.isReachable)}`,
    job && `${JOB_TITLES[job.kind].toLowerCase()}: ${jobProgress(job)}`,
    config && `configuration ${config.version} by ${plain(config.createdBy)}`,
    backup &&
      (backup.last === null
        ? 'no backup yet'
        : `last backup ${formatDuration(nowMs - backup.last.completedAt)} ago: ${plain(backup.last.file)}, ${counted(backup.last.pairs, 'key')}`),
  ]
    .filter((line) => line)
    .join('\n');
}

const CURL = /`curl (?:-X (\w+) )?-H "Authorization: Bearer \$TOKEN" "[^"`]*?\/v1\/([^"`]*)"([^`]*)`/g;

/** Replaces the API's curl commands, which work everywhere, with shorter CLI commands that need no token. */
export function withCliCommands(todo: string, { roundel, flags }: CliInvocation): string {
  const command = (...words: string[]) => `\`${[roundel, ...words].join(' ')}${flags}\``;
  return todo.replaceAll(CURL, (_, method: string | undefined, path: string, data: string) => {
    const file = /--data-binary @(\S+)/.exec(data)?.[1];
    if (path === 'config' && file !== undefined) return command('config put', file);
    const body = /-d ('.*')/.exec(data)?.[1];
    const isPlain = method === undefined && body === undefined;
    if (isPlain && (path === 'shards' || path === 'traffic')) return command(path);
    if (method === 'DELETE' && path === 'shards/job') return command('shards cancel');
    const held = method === 'DELETE' ? /^backups\/held\/(.+)/.exec(path)?.[1] : undefined;
    if (held !== undefined) return command('backups release', held);
    const count = path === 'config' ? /'{"shards":{"count":(\d+)}}'/.exec(data)?.[1] : undefined;
    if (count !== undefined) return command('shards resize --count', count);
    const back = path === 'config/rollback' ? /"version":(\d+)/.exec(data)?.[1] : undefined;
    if (back !== undefined) return command('config rollback', back);
    return command('api', method ?? 'GET', path, ...(body === undefined ? [] : [body]));
  });
}

// `roundel verify`: a smoke test of a live deployment. It runs the checks in verify/, prints each result as it
// comes, and removes the test keys and pages that they made.
import type { VerifyPlan } from '../../core/control-plane/api/verify.ts';
import { VERIFY_NAMESPACE, VERIFY_TTL_SECONDS, verifyTag } from '../../core/support/formats/test-page.ts';
import { plain } from '../../core/support/text/plain-text.ts';
import { type ApiClient, ApiError, kvPath } from '../../worker/api/client.ts';
import { withDrift } from './config/config-drift.ts';
import type { Connection } from './support/connection.ts';
import { Failure } from './support/failure.ts';
import { type Cli, type Output, show } from './support/output.ts';
import { backendChecks } from './verify/backend-checks.ts';
import { cacheChecks, sliceCheck } from './verify/cache-checks.ts';
import { type Check, type CheckResult, inParallel, resultOf } from './verify/check.ts';
import { edgeChecks, methodChecks, READY_FIRST, statusCheck } from './verify/edge-checks.ts';
import { Fault, NotChecked, RunSession } from './verify/run-session.ts';
import { keyValueChecks, shardChecks } from './verify/storage-checks.ts';

/** With 30 s for the first contact and the default `--timeout`, a run stays under two minutes. */
const CLEANUP_MS = 10_000;
const CHECKS_AT_ONCE = 16;
const SIGNALS = ['SIGINT', 'SIGTERM'] as const;

export interface Verification {
  /** False if a check failed, or the run was interrupted or out of time. */
  readonly ok: boolean;
  readonly checks: readonly CheckResult[];
}

export async function verify(cli: Cli, timeoutSeconds: number, connection: Connection): Promise<boolean> {
  const { api, output } = cli;
  const session = new RunSession(api, timeoutSeconds * 1_000);
  const interrupt = () => session.interrupt();
  for (const signal of SIGNALS) process.on(signal, interrupt);
  const report = async (check: Check) => {
    const result = await resultOf(check);
    if (!output.json) output.write(textOf(result, output));
    return result;
  };
  try {
    const plan = await planOf(session);
    // Backends that hang must not keep the shards from being checked, nor the reverse.
    const ended = await Promise.allSettled(
      groupsOf(session, plan).map((group) => inParallel(group, CHECKS_AT_ONCE, report)),
    );
    // The status comes last, since the shards of a new deployment start only when the other checks use them.
    const last = statusCheck(
      session,
      plan,
      async (status) => (await withDrift(status, cli, connection)).drift,
    );
    ended.push(...(await Promise.allSettled([inParallel([last], 1, report)])));
    const isCutShort = session.isInterrupted || session.leftMs === 0;
    const cleanup = await report(cleanupOf(api, session));
    const checks = ended.flatMap((group) => {
      if (group.status === 'rejected') throw group.reason;
      return group.value;
    });
    checks.push(cleanup);
    const ok = !isCutShort && checks.every(({ result }) => result !== 'fail');
    show(output, { ok, checks }, totalsOf);
    return ok;
  } finally {
    for (const signal of SIGNALS) process.off(signal, interrupt);
  }
}

/** The first call with the token, so a wrong URL or token ends the command here. */
async function planOf(session: RunSession): Promise<VerifyPlan> {
  try {
    return await session.json<VerifyPlan>(`/v1/verify/${session.id}`);
  } catch (error) {
    if (error instanceof Fault)
      throw new Failure(session.isInterrupted ? 'failed' : 'unreachable', `Cannot verify: ${error.message}`);
    throw error;
  }
}

function groupsOf(session: RunSession, plan: VerifyPlan): Check[][] {
  const { deployment } = plan;
  const dataChecks = [
    ...keyValueChecks(session),
    ...cacheChecks(session),
    ...(deployment?.hasSlices ? [sliceCheck(session)] : []),
  ];
  if (deployment === null) {
    const run = () => Promise.reject(new NotChecked('the edge has no configuration'));
    const names = [...dataChecks.map(({ name }) => name), 'method', 'shard', 'backend', 'cache-behind'];
    return [edgeChecks(session, plan), names.map((name) => ({ name, remedy: READY_FIRST, run }))];
  }
  return [
    [...edgeChecks(session, plan), ...dataChecks, ...methodChecks(session, deployment)],
    shardChecks(session, deployment),
    backendChecks(session, deployment),
  ];
}

function cleanupOf(api: ApiClient, { id, keys, hasPages }: RunSession): Check {
  // The cleanup has its own time limit, and Ctrl-C does not end it.
  const session = new RunSession(api, CLEANUP_MS, id);
  const remove = (key: string) =>
    session.call(kvPath(VERIFY_NAMESPACE, key), { method: 'DELETE' }).catch((error: unknown) => {
      if (!(error instanceof ApiError && error.code === 'not-found')) throw error;
    });
  const purge = () => session.call('/v1/purge', { method: 'POST', json: { tags: [verifyTag(id)] } });
  const steps = [...(hasPages ? [purge] : []), ...[...keys].map((key) => () => remove(key))];
  return {
    name: 'cleanup',
    remedy: `none is needed: they expire within ${VERIFY_TTL_SECONDS} s`,
    async run() {
      const errors = await inParallel(steps, CHECKS_AT_ONCE, (step) => step().then(() => null, messageOf));
      const first = errors.find((error) => error !== null);
      if (first !== undefined) throw new Fault(`test keys or pages may remain: ${first}`);
      return 'no test keys or pages remain';
    },
  };
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

const LABELS = { pass: 'pass', fail: 'FAIL', 'not-checked': 'not checked' } as const;
const LABEL_WIDTH = 13;

function textOf({ name, subject, result, detail, remedy }: CheckResult, { roundel }: Output): string {
  const line = `${LABELS[result].padEnd(LABEL_WIDTH)}${plain(subject === null ? name : `${name} ${subject}`)}: ${plain(detail)}\n`;
  if (remedy === null) return line;
  return `${line}${' '.repeat(LABEL_WIDTH)}Remedy: ${plain(remedy).replaceAll('`roundel ', `\`${roundel} `)}\n`;
}

function totalsOf({ ok, checks }: Verification): string {
  const count = (wanted: CheckResult['result']) => checks.filter(({ result }) => result === wanted).length;
  const totals = `${count('pass')} passed, ${count('fail')} failed, ${count('not-checked')} not checked`;
  return `\n${totals}${ok || count('fail') > 0 ? '' : ': the run was cut short'}\n`;
}

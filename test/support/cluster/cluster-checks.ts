// What the tests in test/cluster ask of a server, and the visitors who use all servers through HAProxy meanwhile.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { TestContext } from 'vitest';
import { repository } from '../../../local/support/repository.ts';
import { startBalancer, startVisitors } from '../../../tools/bench/torture/cluster/balancer.ts';
import { SECRETS, type Server } from '../../../tools/bench/torture/cluster/servers.ts';
import { visit } from '../../../tools/bench/torture/cluster/site.ts';
import { programPath } from '../programs/program-path.ts';

export const SLOWLY = { pollMs: 500 };
const PAGE_TIMEOUT_MS = 120_000;

/** `at` is a running server, or HAProxy. */
export const page = (at: { readonly url: string }, path: string) => visit(at, path, false, PAGE_TIMEOUT_MS);

export const probe = async ({ running }: Server): Promise<number> =>
  (await page(running, '/_roundel/ready')).status;

export const roundel = ({ stateDir }: Server, ...args: string[]) =>
  promisify(execFile)(process.execPath, [join(repository, 'local/cli.ts'), ...args, '--state', stateDir], {
    env: { ...process.env, ...SECRETS },
  }).catch((failed: { stdout: string; stderr: string }) => failed);

/** The errors in its status, one in each line. */
export const errorsAt = async ({ running }: Server): Promise<string> =>
  (await running.api.status()).problems
    .flatMap(({ severity, what }) => (severity === 'error' ? what : []))
    .join('\n');

/** Lasts until the end of the test. Only the guide's retries apply, so a request that a server resets has failed. */
export async function behindHaproxy(
  servers: readonly Server[],
  { expect, onTestFinished }: TestContext,
  { pauseMs = 200, failsOpen = false } = {},
) {
  const balancer = await startBalancer(servers, { program: programPath('haproxy'), failsOpen });
  const visitors = startVisitors(balancer, { pauseMs });
  onTestFinished(async () => {
    const ending = visitors.stop();
    await balancer.stop();
    await ending;
  });
  return {
    ...balancer,
    /** Ends the visits. */
    async expectNoFailedPage(): Promise<void> {
      const { pages, failures } = await visitors.stop();
      expect(failures).toEqual([]);
      expect(pages).toBeGreaterThan(servers.length);
    },
  };
}

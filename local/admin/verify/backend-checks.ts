// The checks of `roundel verify` for each backend: that the Worker reaches it, and that Cloudflare's own cache does not
// respond instead.
import type { BackendTest, VerifiedDeployment } from '../../../core/api/verify.ts';
import type { Check } from './check.ts';
import { Fault, NotChecked, type RunSession } from './run-session.ts';

type Backend = VerifiedDeployment['backends'][number];

export function backendChecks(session: RunSession, { backends }: VerifiedDeployment): Check[] {
  if (backends.length > 0) return backends.flatMap((backend) => checksOf(session, backend));
  const run = () => Promise.reject(new NotChecked('the configuration has no backends'));
  return ['backend', 'cache-behind'].map((name) => ({
    name,
    remedy: 'add a pool with `roundel config put`',
    run,
  }));
}

function checksOf(session: RunSession, { pool, id, isDisabled, isUnhealthy }: Backend): Check[] {
  const subject = `${pool}/${id}`;
  const path = `/v1/verify/${session.id}/pools/${encodeURIComponent(pool)}/backends/${encodeURIComponent(id)}`;
  let tested: Promise<BackendTest> | null = null;
  const test = async () => {
    if (isDisabled) throw new NotChecked('it is disabled', `run \`roundel enable ${subject}\` to use it`);
    tested ??= session.json<BackendTest>(path, { method: 'POST' });
    return tested;
  };
  return [
    {
      name: 'backend',
      subject,
      remedy: 'check that it is running, and that a Worker can reach it: docs/cloudflare.md#origins',
      async run() {
        const { responses, path } = await test();
        const failed = responses.find(({ status }) => status === null || status >= 500);
        if (failed) {
          const { accept, status, error } = failed;
          throw new Fault(`GET ${path} with Accept: ${accept}: ${error ?? `status ${status}`}`);
        }
        if (isUnhealthy)
          throw new Fault('it responds, but fails its health check', 'run `roundel health` to see why');
        return `GET ${path}: ${responses.map(({ accept, status }) => `${status} for ${accept}`).join(', ')}`;
      },
    },
    {
      name: 'cache-behind',
      subject,
      remedy:
        'add a "Bypass cache" rule for its host name in the zone that proxies it, or turn off Workers Cache in a bound Worker',
      async run() {
        const unreached = new NotChecked('a request to the backend failed', 'fix the check backend first');
        const { platformCache } = await test().catch((error: unknown) => {
          throw error instanceof NotChecked ? error : unreached;
        });
        if (platformCache === 'unknown') throw unreached;
        if (platformCache === 'or-static-asset') {
          const remedy = 'make sure that the bound Worker does not have cache.enabled';
          throw new NotChecked("the bound Worker's cache and its static assets report hits alike", remedy);
        }
        if (platformCache === 'answered')
          throw new Fault("Cloudflare's cache responded instead of the backend");
        return "no response came from Cloudflare's cache";
      },
    },
  ];
}

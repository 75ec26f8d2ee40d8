// A run of the live lab as a user starts it. test/unit/tools/bench/live.test.ts tests its arithmetic and command line.
// @module-tag slow
// @module-tag release
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { describe, expect, it } from 'vitest';
import { repository } from '../../../local/support/repository.ts';
import type { LiveReport } from '../../../tools/bench/live/run-live.ts';
import { processesOfGroup } from '../../support/local/processes-of-group.ts';
import { waitUntil } from '../../support/wait-until.ts';

describe('npm run bench -- live', () => {
  it('measures the product next to plain Workers and other proxies, and leaves no process behind', async () => {
    const turns = ['--rounds', '1', '--seconds', '0.3', '--connections', '4', '--rate', '50'];
    const args = [
      'tools/bench/main.ts',
      'live',
      '--workload',
      'constant,cache,host-100k,fill-50k',
      ...turns,
      '--json',
    ];
    const child = spawn(process.execPath, args, { cwd: repository, detached: true });
    let out = '';
    child.stdout.on('data', (data) => {
      out += data;
    });
    let err = '';
    child.stderr.on('data', (data) => {
      err += data;
    });
    const [status] = await once(child, 'close');
    expect(status, err).toBe(0);
    expect(err).toContain('live: round 1 of 1');
    const { throughput, latency, skipped, environment } = JSON.parse(out) as LiveReport;
    const memory = throughput.find(({ contender }) => contender === 'Roundel, memory');
    expect(memory).toMatchObject({ workload: 'cache', connections: 4, failures: 0 });
    expect(memory?.requests).toBeGreaterThan(0);
    expect(memory?.originRatio).toBeLessThan(0.05);
    expect(throughput.find(({ contender }) => contender === 'Worker with a Map')?.ratio).toBe(1);
    expect(latency.find(({ contender }) => contender === 'Roundel, memory')).toMatchObject({
      rate: 50,
      failures: 0,
    });
    const page = throughput.filter(
      ({ workload, contender }) => workload === 'host-100k' && contender !== 'nginx',
    );
    expect(
      page.map(({ contender, failures, originRatio }) => [contender, failures, Math.round(originRatio)]),
    ).toEqual(
      ['bare pass-through Worker', 'Roundel, defaults', 'Roundel, idleMs 0', 'hono’s proxy'].map((name) => [
        name,
        0,
        1,
      ]),
    );
    const fills = throughput.filter(
      ({ workload, contender }) => workload === 'fill-50k' && contender !== 'nginx',
    );
    expect(
      fills.map(({ contender, failures, originRatio }) => [contender, failures, Math.round(originRatio)]),
    ).toEqual(
      ['Worker with one object', 'Roundel, defaults', 'Roundel, one replica', 'Roundel, start --origin'].map(
        (name) => [name, 0, 1],
      ),
    );
    // Each of the other proxies takes part, or the report states why it does not.
    for (const name of ['nginx', 'haproxy', 'varnish']) {
      const isThere = name in environment.versions;
      expect(skipped.some((one) => one.name === name && one.reason !== '')).toBe(!isThere);
    }
    // A child process can outlive its parent by a moment.
    await waitUntil(() => processesOfGroup(child.pid ?? 0).length === 0, { what: "the lab's processes end" });
  });
});

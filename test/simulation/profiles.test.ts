// Runs a campaign of the simulator through its command line: short by default, and with `--mode whole` long enough to
// hit every fault in every phase. It is a separate test project, because it keeps both cores busy for a while.
// @module-tag slow
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import { FOR_RELEASE } from '../support/runner/tiers.ts';

const main = fileURLToPath(new URL('../../tools/simulate/main.ts', import.meta.url));
const simulate = (...args: string[]) =>
  spawnSync(process.execPath, [main, ...args], { encoding: 'utf8', maxBuffer: 64 * 2 ** 20 });

interface ProfileResult {
  readonly profile: string;
  readonly seeds: number;
  readonly operations: number;
  readonly acknowledgedWrites: number;
  readonly openWrites: number;
  readonly reads: number;
  readonly joins: number;
  readonly lives: number;
  readonly violations: readonly unknown[];
  readonly missing: readonly string[];
  readonly met: Readonly<Record<string, number>>;
}

/** A thousand runs of each profile meet every fault in every phase, with as many client operations as are listed below. */
const WHOLE_SEEDS = 1_000;
const isWhole = process.env.ROUNDEL_TEST_CAMPAIGN === 'whole';

// CI plays the first fifth of the seeds, and at least ten, since not every run meets what its profile is about.
describe('a short campaign of the simulator', () => testCampaign((seeds) => Math.max(10, seeds / 5)));
describe('a campaign of the simulator', FOR_RELEASE, () =>
  testCampaign((seeds) => (isWhole ? WHOLE_SEEDS : seeds)),
);

function testCampaign(seedsOf: (usual: number) => number): void {
  it('finds no violation in the profile overload', { timeout: 600_000 }, () => {
    const seeds = seedsOf(300);
    const { stdout } = simulate('--profile', 'overload', '--seeds', String(seeds), '--ops', '400', '--json');
    expect(JSON.parse(stdout).profiles).toMatchObject([{ seeds, violations: [] }]);
  });

  it.each([
    ['core', seedsOf(400), 80],
    ['invalidation', seedsOf(300), 120],
    ['locks', seedsOf(150), 120],
    ['only-copy', seedsOf(400), 60],
  ])(
    'finds no violation in the profile %s within %i seeds',
    {
      // It computes, so a slow machine only takes longer. The limit is against a run that hangs.
      timeout: 3_600_000,
    },
    (profile, seeds, runOperations) => {
      const { status, stdout, stderr } = simulate(
        ...['--profile', profile, '--seeds', String(seeds), '--ops', String(runOperations), '--json'],
      );
      expect(stdout, stderr).not.toBe('');
      const { profiles } = JSON.parse(stdout) as { readonly profiles: readonly ProfileResult[] };
      expect(profiles).toMatchObject([{ profile, seeds, violations: [] }]);
      const { operations, acknowledgedWrites, openWrites, reads, joins, lives, missing } =
        profiles[0] as ProfileResult;
      if (seeds >= WHOLE_SEEDS) expect(missing).toEqual([]);
      // A run in which nothing happens proves nothing. In quiet phases, clients read more than the configured number of
      // times.
      expect(operations).toBeGreaterThanOrEqual(seeds * runOperations);
      expect(acknowledgedWrites).toBeGreaterThan(20 * seeds);
      expect(reads).toBeGreaterThan(20 * seeds);
      expect(openWrites).toBeGreaterThan(0.25 * seeds);
      expect(lives).toBeGreaterThan(4 * seeds);
      if (profile === 'invalidation') expect(joins).toBeGreaterThan(2 * seeds);
      expect(status).toBe(0);
    },
  );

  it.each([
    ['growth', 'resize published'],
    ['transactions', 'commit logged'],
  ])('finds no violation in the profile %s', { timeout: 3_600_000 }, (profile, essence) => {
    const seeds = seedsOf(25);
    const { status, stdout, stderr } = simulate('--profile', profile, '--seeds', String(seeds), '--json');
    expect(stdout, stderr).not.toBe('');
    const [result] = JSON.parse(stdout).profiles as readonly ProfileResult[];
    expect(result).toMatchObject({ seeds, violations: [], ...(seeds >= WHOLE_SEEDS && { missing: [] }) });
    expect(result?.met[essence]).toBeGreaterThan(seeds / 3);
    expect(result?.acknowledgedWrites).toBeGreaterThan(10 * seeds);
    expect(status).toBe(0);
  });
}

describe('the simulator', () => {
  it('plays a seed of the sharded world in the same way alone and after others', () => {
    const resultOf = (...args: string[]) =>
      JSON.parse(simulate('--profile', 'growth', '--json', ...args).stdout).profiles[0];
    const [both, first, second] = [
      resultOf('--seeds', '2'),
      resultOf('--seed', '1'),
      resultOf('--seed', '2'),
    ];
    expect(both.steps).toBe(first.steps + second.steps);
    expect(both.simulatedMs).toBe(first.simulatedMs + second.simulatedMs);
  });

  it('prints the same for the same seed, and what happened on request', () => {
    const once = simulate('--profile', 'core', '--seed', '7');
    expect(once.stdout).toMatch(
      /^core: seed 7 keeps every promise: \d+ operations, \d+ steps, trace [0-9a-f]{16}\n$/,
    );
    expect(simulate('--profile', 'core', '--seed', '7').stdout).toBe(once.stdout);
    const traced = simulate('--profile', 'core', '--seed', '7', '--trace').stdout;
    expect(traced).toMatch(/ m0\.1 {2}boot /);
    expect(traced.endsWith(once.stdout)).toBe(true);
  });

  it.each([
    {
      args: ['--profile', 'all-of-it'],
      message:
        'Allowed choices are core, invalidation, locks, only-copy, overload, growth, transactions, all.',
    },
    { args: ['--seeds', '0'], message: 'It must be a whole number from 1 to 10000000.' },
    { args: ['--ops', 'many'], message: 'It must be a whole number from 1 to 100000.' },
    { args: ['--trace'], message: '--trace needs --seed' },
    { args: ['--nonsense'], message: "unknown option '--nonsense'" },
    { args: ['core'], message: 'too many arguments' },
  ])('refuses what it does not know with one line on stderr: $args', ({ args, message }) => {
    const { status, stdout, stderr } = simulate(...args);
    expect(status).toBe(1);
    expect(stdout).toBe('');
    expect(stderr).toMatch(/^error: .*\n$/);
    expect(stderr).toContain(message);
  });
});

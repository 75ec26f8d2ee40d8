// The parts of `npm run check` and of `.ci/run`. Together, the parts of CI run each test once, apart from those of the
// release gate. `npm run check` runs those too, in the folders that it is given.
import { VIRTUAL_TIME_PROJECTS } from './clocks.ts';
import type { Part } from './run-parts.ts';

const script = (name: string, ...args: string[]): Part['command'] => [
  'npm',
  'run',
  '-s',
  name,
  '--',
  ...args,
];

const projects = (...names: string[]) => names.map((name) => `--project=${name}`);

const WITHOUT_RELEASE = '--tags-filter=!release';

const onVirtualTime = (filter: string) => script('test:slow', filter, ...projects(...VIRTUAL_TIME_PROJECTS));

const VIRTUAL_TIME: Part = { name: 'virtual-time', command: onVirtualTime(WITHOUT_RELEASE) };

const cluster = (...args: string[]): Part => ({ name: 'cluster', command: script('test:cluster', ...args) });

const REAL_TIME_PROJECTS = projects('workerd', 'e2e', 'e2e-cloudflare');

const QUICK: Part = { name: 'quick', command: ['npm', 'test', '--'] };

export const CLUSTER = cluster(WITHOUT_RELEASE);

export const CI_PARTS: readonly Part[] = [
  QUICK,
  VIRTUAL_TIME,
  { name: 'integration', command: script('test:integration') },
  { name: 'slow', command: script('test:slow', WITHOUT_RELEASE, ...REAL_TIME_PROJECTS) },
  CLUSTER,
];

/** @param names folders of test/e2e, or `workerd` or `cluster` */
export function checkParts(names: readonly string[]): Part[] {
  const leftOutOfCi: Part = {
    name: 'virtual-time, beyond CI',
    command: onVirtualTime('--tags-filter=release'),
    // The unit tests with this tag are those of tools.
    selection: ['test/scenarios/', 'test/simulation/', ...(names.includes('tools') ? ['test/unit/'] : [])],
  };
  const realTime: Part = {
    name: 'real-time',
    command: [
      'node',
      'node_modules/vitest/vitest.mjs',
      'run',
      '--mode=slow',
      '--tags-filter=!registry',
      ...REAL_TIME_PROJECTS,
    ],
    selection: names
      .filter((name) => name !== 'cluster')
      .map((name) => (name === 'workerd' ? 'test/workerd/' : `test/e2e/${name}/`)),
  };
  return [
    QUICK,
    VIRTUAL_TIME,
    leftOutOfCi,
    ...(realTime.selection?.length ? [realTime] : []),
    ...(names.includes('cluster') ? [cluster()] : []),
  ];
}

// The service lab: what a self-hosted server costs before it has any traffic, as `npm start` in a clone and as the
// package's command. All processes count, npm included.

import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { repository } from '../../../local/support/repository.ts';
import type { LabOptions, LabReport } from '../harness/lab.ts';
import { sampleSite } from '../harness/sample-site.ts';
import { removeFolder, temporaryFolder } from '../harness/temporary-folder.ts';
import { onTestbed } from '../harness/testbed.ts';
import { type NumberRow, row } from '../report/number-row.ts';
import { figuresText } from '../report/numbers-table.ts';
import { InputError } from '../support/input-error.ts';
import { median } from '../support/statistics.ts';
import { type MeasuredService, measureService } from './measure-service.ts';

export interface ServiceReport extends LabReport<'service'> {
  readonly rounds: number;
}

const ROUNDS = { quick: 1, whole: 3 };
const CPU_MS_MAX = 2_000;
const MEMORY_BYTES_MAX = 200e6;
/** By then the supervisor has asked for the status, which loads the last part of the Worker. */
const IDLE_MS = 6_000;

const COMMANDS = {
  clone: ['npm', 'start', '--'],
  package: [process.execPath, join(repository, 'dist/cli.js'), 'start'],
};

export function runService(options: LabOptions): Promise<ServiceReport> {
  if (process.platform !== 'linux') throw new InputError('Cannot measure the service: this needs Linux');
  const rounds = options.quick ? ROUNDS.quick : ROUNDS.whole;
  return onTestbed('service', options, async (bed) => {
    bed.progress('building the package');
    execFileSync(process.execPath, ['tools/package/build.ts'], { cwd: repository });
    const config = JSON.stringify(sampleSite((await bed.plainOrigin('uncacheable')).url));
    const numbers: NumberRow[] = [];
    for (const [name, command] of Object.entries(COMMANDS)) {
      // Not counted: a clone bundles the Worker and fills Node's compile cache once after each change.
      await measureRound(command, config, 0);
      const measured: Round[] = [];
      for (let number = 1; number <= rounds; number++) {
        bed.progress(`${name}: round ${number} of ${rounds}`);
        measured.push(await measureRound(command, config, IDLE_MS));
      }
      numbers.push(...numbersOf(name, measured));
    }
    return { rounds, numbers };
  });
}

type Round = Readonly<Record<'first' | 'restart' | 'three' | 'demo', MeasuredService>>;

async function measureRound(command: readonly string[], config: string, idleMs: number): Promise<Round> {
  const folder = temporaryFolder('service');
  const file = join(folder, 'config.json');
  writeFileSync(file, config);
  const start = (state: string, processes: number, args: readonly string[], waitMs: number) =>
    measureService(
      [...command, '--port', '0', '--state', join(folder, state), '--processes', String(processes), ...args],
      waitMs,
    );
  const own = ['--no-mocks', '--config', file];
  const round = {
    first: await start('one', 1, own, idleMs),
    restart: await start('one', 1, own, 0),
    three: await start('three', 3, own, idleMs),
    demo: await start('demo', 1, ['--mock-port', '0'], idleMs),
  };
  removeFolder(folder);
  return round;
}

function numbersOf(name: string, rounds: readonly Round[]): NumberRow[] {
  const cpu = (what: string, key: keyof Round) =>
    row(`${name}: CPU time, ${what}`, median(rounds.map((round) => round[key].cpuMs)), 'ms', '≤', CPU_MS_MAX);
  const memory = (key: keyof Round, field: keyof MeasuredService['memory']) =>
    median(rounds.map((round) => round[key].memory[field]));
  return [
    cpu('first start, one process', 'first'),
    cpu('restart, one process', 'restart'),
    cpu('first start, three processes', 'three'),
    cpu('first start, the demo with its origins', 'demo'),
    row(`${name}: idle PSS, one process`, memory('first', 'pssBytes'), 'bytes', '≤', MEMORY_BYTES_MAX),
    row(`${name}: the same if no other process shares pages`, memory('first', 'aloneBytes'), 'bytes'),
    row(`${name}: idle PSS, three processes`, memory('three', 'pssBytes'), 'bytes'),
    row(`${name}: idle PSS, the demo with its origins`, memory('demo', 'pssBytes'), 'bytes'),
  ];
}

export const serviceTable = (report: ServiceReport): string =>
  figuresText(
    `Self-hosted service: CPU time of all processes until the first response, and idle memory; medians of ${report.rounds}.`,
    report,
  );

// The backup lab: whether `roundel export` and `roundel restore` scale linearly in time and use constant memory with
// ten times the entries, and how much an export slows down writes.

import { statSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { runNode } from '../harness/child.ts';
import type { EdgeProcess } from '../harness/edge-process.ts';
import { fillEntries, totalsOf, writeUntil } from '../harness/kv-load.ts';
import type { LabOptions, LabReport } from '../harness/lab.ts';
import { residentBytes } from '../harness/process-usage.ts';
import { removeFolder, temporaryFolder } from '../harness/temporary-folder.ts';
import { onTestbed, type Testbed } from '../harness/testbed.ts';
import { bytesText, type NumberRow, row } from '../report/number-row.ts';
import { environmentText, numbersTable, tableOf } from '../report/numbers-table.ts';
import { within } from '../support/list-options.ts';
import { quantile } from '../support/statistics.ts';
import { pause } from '../support/until.ts';

export interface BackupFlags {
  readonly pairs?: number;
}

interface Transfer {
  readonly ms: number;
  /** Peak resident memory, or 0 if the system does not report it. workerd runs the edge and all three replicas. */
  readonly commandBytes: number;
  readonly workerdBytes: number;
}

interface Size {
  readonly pairs: number;
  readonly fileBytes: number;
  readonly export: Transfer;
  readonly restore: Transfer;
  readonly writeP99Ms: { readonly alone: number; readonly during: number };
}

export interface BackupReport extends LabReport<'backup'> {
  readonly sizes: readonly Size[];
}

const ENTRIES = { quick: 50_000, whole: 1_000_000 };
const FACTOR = 10;
/** Allows for noise from garbage collection and the machine. */
const GROWTH_RATIO_MAX = 1.25;
const P99_RATIO_MAX = 2;
const VALUE = 'v'.repeat(100);
const WARM_UP_MS = 2_000;
const SAMPLE_INTERVAL_MS = 20;

export function addBackupOptions(command: Command): void {
  command.option(
    '--pairs <n>',
    'of the larger store (default: 1,000,000; --quick: 50,000)',
    within(1_000, 5_000_000, true),
  );
}

export function runBackup(options: LabOptions & BackupFlags): Promise<BackupReport> {
  const entries = options.pairs ?? (options.quick ? ENTRIES.quick : ENTRIES.whole);
  return onTestbed('backup', options, async (bed) => {
    const few = await measure(bed, Math.floor(entries / FACTOR));
    const many = await measure(bed, entries);
    const { alone, during } = many.writeP99Ms;
    const numbers = [
      ...(['export', 'restore'] as const).flatMap((kind) => growthOf(kind, few, many)),
      row(
        'p99 of writes during the export, against before and after',
        during / alone,
        '×',
        '≤',
        P99_RATIO_MAX,
      ),
    ];
    return { sizes: [few, many], numbers };
  });
}

function growthOf(kind: 'export' | 'restore', few: Size, many: Size): NumberRow[] {
  const against = `${many.pairs} entries against ${few.pairs}`;
  const perEntry = many[kind].ms / many.pairs / (few[kind].ms / few.pairs);
  const memory = (field: 'commandBytes' | 'workerdBytes', of: string) =>
    few[kind][field] === 0
      ? []
      : [
          row(
            `${kind}: memory of ${of}, ${against}`,
            many[kind][field] / few[kind][field],
            '×',
            '≤',
            GROWTH_RATIO_MAX,
          ),
        ];
  return [
    row(`${kind}: time per entry, ${against}`, perEntry, '×', '≤', GROWTH_RATIO_MAX),
    ...memory('commandBytes', 'the command'),
    ...memory('workerdBytes', 'workerd'),
  ];
}

async function measure(bed: Testbed, entries: number): Promise<Size> {
  const [folder, stateDir] = [temporaryFolder('backup'), temporaryFolder('backup')];
  const file = join(folder, 'export.jsonl');
  bed.progress(`filling a product with ${entries} entries`);
  const filled = await bed.edge({ stateDir });
  await fillEntries(filled.api, entries, () => VALUE);
  await filled.stop();

  bed.progress('exporting them beside writes');
  // A new process, so that its memory is not that of the filling.
  const source = await bed.edge({ stateDir });
  // The namespace comes first in the scan, so the export must carry each of these writes.
  const writesUntil = (end: Promise<unknown>) => writeUntil(source.api, 'a', VALUE, end);
  await writesUntil(pause(WARM_UP_MS));
  const before = await writesUntil(pause(WARM_UP_MS));
  const exporting = roundel(source, ['export', file]);
  const during = await writesUntil(exporting);
  const exported = await exporting;
  const after = await writesUntil(pause(Math.max(WARM_UP_MS, exported.ms / 2)));
  await source.stop();
  removeFolder(stateDir);

  bed.progress('restoring them');
  const target = await bed.edge();
  const restore = await roundel(target, ['restore', file]);
  const totals = await totalsOf(target.api, { of: ['count', 'bytes'] });
  if (totals?.count !== entries || totals.bytes !== entries * VALUE.length) {
    throw new Error(`Restored ${JSON.stringify(totals)} instead of ${entries} entries`);
  }
  await target.stop();
  const fileBytes = statSync(file).size;
  removeFolder(folder);
  const writeP99Ms = { alone: quantile([...before, ...after], 0.99), during: quantile(during, 0.99) };
  return { pairs: entries, fileBytes, export: exported, restore, writeP99Ms };
}

async function roundel({ url, token, workerdPid }: EdgeProcess, args: readonly string[]): Promise<Transfer> {
  const startedAt = performance.now();
  const child = runNode(['local/cli.ts', ...args], {
    env: { ...process.env, ROUNDEL_URL: url, ROUNDEL_TOKEN: token },
    stdio: ['ignore', 'ignore', 'inherit'],
  });
  const peaks = { commandBytes: 0, workerdBytes: 0 };
  const timer = setInterval(() => {
    peaks.commandBytes = Math.max(peaks.commandBytes, residentBytes(child.pid ?? 0) ?? 0);
    peaks.workerdBytes = Math.max(peaks.workerdBytes, residentBytes(workerdPid ?? 0) ?? 0);
  }, SAMPLE_INTERVAL_MS);
  const status = await new Promise((resolve) => child.once('exit', resolve));
  clearInterval(timer);
  if (status !== 0) throw new Error(`roundel ${args[0]} ended with status ${status}`);
  return { ms: performance.now() - startedAt, ...peaks };
}

export function backupTable({ sizes, numbers, environment }: BackupReport): string {
  const rows = sizes.flatMap((size) =>
    (['export', 'restore'] as const).map((kind) => {
      const { ms, commandBytes, workerdBytes } = size[kind];
      const { alone, during } = size.writeP99Ms;
      return [
        `${kind} of ${size.pairs} entries (${bytesText(size.fileBytes)})`,
        `${(ms / 1_000).toFixed(1)} s`,
        bytesText(commandBytes),
        bytesText(workerdBytes),
        kind === 'export' ? `${alone.toFixed(1)} → ${during.toFixed(1)} ms` : '',
      ];
    }),
  );
  const head = ['', 'time', 'memory: command', 'workerd', 'p99 of writes'];
  return [tableOf(head, rows), numbersTable(numbers), environmentText(environment)].join('\n');
}

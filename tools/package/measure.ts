// `npm run measure-package`: measures the size of the package and the processor time of its command: to print the
// help, and from the first start in an empty folder until it can serve requests. It reads Linux's /proc.
import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { repository } from '../../local/support/repository.ts';
import { cpuMicros } from '../bench/harness/process-usage.ts';

const ROUNDS = 5;
const CLOCK_TICK_MS = 10;
const command = join(repository, 'dist/cli.js');
const scratch = mkdtempSync(join(tmpdir(), 'roundel-measure-'));

try {
  const packed = spawnSync('npm', ['pack', '--silent', '--pack-destination', scratch], { cwd: repository });
  const [tarball] = readdirSync(scratch);
  if (packed.status !== 0 || !tarball) throw new Error(`Cannot pack the product: ${packed.stderr}`);
  const bytes = statSync(join(scratch, tarball)).size;
  console.log(`packed                  ${(bytes / 1e6).toFixed(2)} MB   at most 1`);
  console.log(`roundel --help          ${await median(helpMs)}   at most 0.3`);
  console.log(`roundel start to ready  ${await median(startMs)}   at most 3`);
} finally {
  rmSync(scratch, { recursive: true, force: true });
}

async function median(measure: () => Promise<number> | number): Promise<string> {
  const times: number[] = [];
  for (let round = 0; round < ROUNDS; round++) times.push(await measure());
  times.sort((a, b) => a - b);
  return `${((times[Math.floor(ROUNDS / 2)] ?? 0) / 1_000).toFixed(2)} s`;
}

function helpMs(): number {
  const before = endedChildrenMs('self');
  spawnSync(process.execPath, [command, '--help']);
  return endedChildrenMs('self') - before;
}

/** Includes the origins of the demo, and a workerd that has already ended. */
async function startMs(): Promise<number> {
  const folder = mkdtempSync(join(scratch, 'start-'));
  const args = [command, 'start', '--port', '0', '--mock-port', '0'];
  const child = spawn(process.execPath, args, { cwd: folder, stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = new Promise((resolve) => child.on('close', resolve));
  let output = '';
  for await (const piece of child.stdout) {
    output += piece;
    if (output.includes('Ctrl-C')) break;
  }
  const pid = child.pid ?? 0;
  const micros = cpuMicros(pid);
  if (micros === null) throw new Error('Cannot measure: the edge has ended, or this system has no /proc');
  const ms = micros / 1_000 + endedChildrenMs(pid);
  child.kill('SIGINT');
  await ended;
  return ms;
}

/** The processor time of children that have ended and were waited for. `cpuMicros` covers the running ones. */
function endedChildrenMs(pid: number | 'self'): number {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  // proc(5): the name in brackets is field 2; cutime and cstime are fields 16 and 17.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[13]) + Number(fields[14])) * CLOCK_TICK_MS;
}

// Runs `roundel` against an edge, for the features lab's rows on the command line.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { NODE_COMPILE_CACHE, runNode } from '../harness/child.ts';
import type { EdgeProcess } from '../harness/edge-process.ts';
import { ROUNDEL, type Side, type Stage } from './feature.ts';

/** Returns what it prints. */
export async function roundel(stage: Stage, { url, token }: EdgeProcess, ...args: string[]): Promise<string> {
  const child = runNode(['local/cli.ts', ...args], {
    cwd: stage.checkout,
    env: { NODE_COMPILE_CACHE, ...process.env, ROUNDEL_URL: url, ROUNDEL_TOKEN: token },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  assert(child.stdout && child.stderr);
  const [out, err, [status]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'exit'),
  ]);
  assert.equal(status, 0, `roundel ${args.join(' ')} failed: ${err || out}`);
  return out;
}

/** A listing beside the same with `--json`. Each must name `count` different items. */
export const listing = (
  stage: Stage,
  edge: EdgeProcess,
  args: string[],
  item: RegExp,
  count: number,
): Side[] =>
  [[], ['--json']].map((flags) => ({
    name: flags[0] ?? ROUNDEL,
    pid: edge.pid,
    run: async () =>
      assert.equal(new Set((await roundel(stage, edge, ...args, ...flags)).match(item)).size, count),
  }));

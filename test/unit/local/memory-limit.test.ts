// The memory that a server may use, in a container with cgroup v1.
import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir, totalmem } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { memoryLimit } from '../../../local/workerd/process-table.ts';

const [MIB, NONE] = [2 ** 20, 2 ** 63];

it.each([
  ['only a reservation', 128 * MIB, NONE, totalmem()],
  ['a reservation below a limit', 128 * MIB, 256 * MIB, 256 * MIB],
  ['only a limit', NONE, 256 * MIB, 256 * MIB],
])('with %s', (_, soft, hard, expected) => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'roundel-cgroup-'));
  writeFileSync(join(folder.path, 'memory.soft_limit_in_bytes'), `${soft}\n`);
  writeFileSync(join(folder.path, 'memory.limit_in_bytes'), `${hard}\n`);
  // As libuv's `uv_get_constrained_memory` does.
  const constrained = vi.spyOn(process, 'constrainedMemory').mockReturnValue(Math.min(soft, hard));
  onTestFinished(() => constrained.mockRestore());
  expect(memoryLimit(folder.path)).toBe(expected);
});

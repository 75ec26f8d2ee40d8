// Checks the limit on open files. workerd exits when accept() runs out of descriptors.
import { spawnSync } from 'node:child_process';

const RECOMMENDED_MIN = 8_192;

/** Node has raised the soft limit to the hard one by now, and a child shows what workerd will inherit. */
export function checkDescriptorLimit(say: (line: string) => void): void {
  const { stdout } = spawnSync('/bin/sh', ['-c', 'ulimit -n'], { encoding: 'utf8' });
  // NaN for "unlimited".
  const limit = Number.parseInt(stdout, 10);
  if (limit < RECOMMENDED_MIN) {
    say(
      `warning: the limit on open file descriptors is ${limit}, so a process can crash at about ${Math.floor(limit / 4)} ` +
        `concurrent requests; raise it to at least ${RECOMMENDED_MIN} (ulimit -n, or LimitNOFILE in systemd)`,
    );
  }
}

// Asks git about a checkout.
import { execFileSync } from 'node:child_process';

/** Its output; null if it fails, as outside a checkout. */
export function git(cwd: string, ...args: string[]): string | null {
  try {
    return execFileSync('git', args, {
      cwd,
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    }).trim();
  } catch {
    return null;
  }
}

// Notices that the npm which started this process is gone: then nobody is left to press Ctrl-C.
import { commandOf, parentOf } from '../workerd/process-table.ts';

const POLL_MS = process.platform === 'linux' ? 100 : 1_000;

/** npm sets its process title: "npm start". */
const isNpm = (pid: number): boolean => /^npm\b/.test(commandOf(pid) ?? '');

/** Calls back at most once. Does nothing outside of npm: a process started by hand may outlive its shell. */
export function whenAbandoned(callBack: () => void): void {
  if (!process.env.npm_lifecycle_event) return;
  // Unless the script uses `exec`, a shell stands in between, which does not end with npm.
  const parent = process.ppid;
  const npm = isNpm(parent) ? null : parentOf(parent);
  const watchesNpm = npm !== null && isNpm(npm);
  const timer = setInterval(() => {
    if (process.ppid === parent && (!watchesNpm || parentOf(parent) === npm)) return;
    clearInterval(timer);
    callBack();
  }, POLL_MS);
  timer.unref();
}

// Turns signals, and the exit of the npm that started this process, into requests to stop or reload.
import { whenAbandoned } from './when-abandoned.ts';

export interface SignalHandlers {
  /** May be called more than once. */
  stop(status: number): void;
  stopAtOnce(): void;
  reload(): void;
  say(line: string): void;
}

/** A signal to the process group arrives twice, since npm, sudo and timeout forward theirs. */
const FORWARDED_WITHIN_MS = 250;
const NPM_EXITS_WITHIN_MS = 3_000;

export function handleSignals({ stop, stopAtOnce, reload, say }: SignalHandlers): void {
  let stoppedAt: number | null = null;
  let reloadedAt = Number.NEGATIVE_INFINITY;
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => {
      stoppedAt ??= performance.now();
      if (performance.now() - stoppedAt > FORWARDED_WITHIN_MS) stopAtOnce();
      else stop(0);
    });
  }
  process.on('SIGUSR2', () => {
    reloadedAt = performance.now();
    reload();
  });
  // Deferred, so that a signal which also ended npm is handled first.
  whenAbandoned(() =>
    setImmediate(() => {
      if (performance.now() - reloadedAt > NPM_EXITS_WITHIN_MS) stop(1);
      else say(`npm has exited on SIGUSR2; the edge keeps running as PID ${process.pid}`);
    }),
  );
}

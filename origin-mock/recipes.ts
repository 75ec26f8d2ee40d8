// Faults that a load balancer has to handle, each as a script: `origin.script(failFast())`. They apply to every
// request unless `on` selects some ("GET /x", "/x*"). To keep the probes working, put a script for their path first.
// There is no script for a dead backend: stop the origin, and let `startDeadBackend` (dead-backend.ts) take its port.
import type { ScriptInput } from './script.ts';

/** Responds with an error at once. Such a backend seems to be the fastest of its pool. */
export const failFast = (on = '*', status = 503): ScriptInput => ({ on, answer: `${status}\n\nscripted\n` });

/** Responds normally, but only after `ms` milliseconds. */
export const slow = (ms: number, on = '*'): ScriptInput => ({ on, latency: { type: 'fixed', ms } });

/** Works for `upMs`, then resets every connection for `downMs`, and repeats this. */
export const flapping = (upMs: number, downMs: number, on = '*'): ScriptInput => ({
  on,
  fault: 'reset',
  during: { fromMs: upMs, forMs: downMs, everyMs: upMs + downMs },
});

/** Responds with 503 and Retry-After. */
export const comeBackLater = (seconds: number, on = '*'): ScriptInput => ({
  on,
  answer: `503\nRetry-After: ${seconds}\n\nscripted\n`,
});

/** Resets the connection before the head. */
export const resetBeforeHead = (on = '*'): ScriptInput => ({ on, fault: 'reset' });

/** Sends a head that promises `bodyBytes`, then half of them, then resets the connection. */
export const resetMidBody = (bodyBytes = 20_000, on = '*'): ScriptInput => ({
  on,
  answer: '200',
  bodyBytes,
  fault: 'reset-mid-body',
});

/** Sends bytes that are not HTTP. */
export const garbage = (on = '*'): ScriptInput => ({ on, fault: 'garbage' });

/** Accepts the request and never responds. */
export const silent = (on = '*'): ScriptInput => ({ on, fault: 'hang' });

/** Sends a head and nothing of the body that it promises. */
export const silentAfterHead = (on = '*'): ScriptInput => ({
  on,
  answer: '200',
  bodyBytes: 1_000,
  fault: 'stall-mid-body',
  faultAfterBytes: 0,
});

/** Sends one byte at a time, so the whole body takes `bytes × everyMs`. */
export const trickle = (bytes: number, everyMs: number, on = '*'): ScriptInput => ({
  on,
  answer: '200',
  bodyBytes: bytes,
  chunkBytes: 1,
  chunkIntervalMs: everyMs,
});

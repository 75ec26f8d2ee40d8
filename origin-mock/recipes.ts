// Faults that a load balancer has to handle, each as a script: `origin.script(failFast())`. They apply to every
// request unless `on` selects some ("GET /x", "/x*"). To keep the probes working, put a script for their path first.
// There is no script for a dead backend: stop the origin, and let `startDeadBackend` (dead-backend.ts) take its port.
import type { ScriptInput } from './script.ts';

/** Responds with an error at once. Such a backend seems to be the fastest of its pool. */
export const failFast = (on = '*', status = 503): ScriptInput => ({ on, answer: `${status}\n\nscripted\n` });

/** Responds normally, but only after `ms` milliseconds. */
export const slow = (ms: number, on = '*'): ScriptInput => ({ on, latency: { type: 'fixed', ms } });

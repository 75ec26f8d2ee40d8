// What happens to the backends, which are the rows of the failover table.
import type { Fault, Pause, Span } from '../harm/model/site.ts';

export interface Incident {
  /** How many serve the site, without a standby. */
  readonly backends: number;
  /** The columns in which it is played. Default: all. */
  readonly only?: readonly string[];
  readonly faults?: readonly Fault[];
  readonly pauses?: readonly Pause[];
}

/** By then, the members have signed in, and the probes have passed. */
const BEGINS_AT_MS = 6_000;
const RESTART_MS = 2_000;

const span = (forMs: number, afterMs = 0): Span => ({
  fromMs: BEGINS_AT_MS + afterMs,
  untilMs: BEGINS_AT_MS + afterMs + forMs,
});
const LONG = span(15_000);
const FEW = ['plain', 'probes'];
const [A, B] = ['a.test', 'b.test'];

const fault = (server: string, effect: Fault['effect'], when = LONG): Fault => ({ server, effect, ...when });
const brokenPages = (server: string, when = LONG): Fault => ({
  ...fault(server, 500, when),
  sparesProbes: true,
});

export const INCIDENTS = {
  restart: { backends: 1, faults: [fault(A, 'stopped', span(RESTART_MS))] },
  'restart-both': { backends: 2, faults: [A, B].map((server) => fault(server, 'stopped', span(RESTART_MS))) },
  rolling: {
    backends: 2,
    faults: [fault(A, 'stopped', span(RESTART_MS)), fault(B, 'stopped', span(RESTART_MS, RESTART_MS + 200))],
  },
  kill: { backends: 2, faults: [fault(A, 'killed')] },
  'kill-last': { backends: 1, faults: [fault(A, 'killed')] },
  freeze: { backends: 2, pauses: [{ server: A, ...LONG }] },
  'long-freeze': { backends: 2, only: ['plain', 'timeout-30s'], pauses: [{ server: A, ...span(100_000) }] },
  'power-off': { backends: 2, only: FEW, faults: [fault(A, 'off', span(40_000))] },
  'rolling-503': {
    backends: 2,
    only: FEW,
    faults: [fault(A, 503, span(5_000)), fault(B, 503, span(5_000, 6_000))],
  },
  'returns-503': {
    backends: 1,
    only: ['fallback+probes'],
    faults: [fault(A, 'stopped', span(RESTART_MS)), fault(A, 503, span(13_000, RESTART_MS))],
  },
  'all-503': { backends: 2, faults: [fault(A, 503)] },
  'all-404': { backends: 2, only: FEW, faults: [fault(A, 404)] },
  'pages-500': { backends: 2, faults: [brokenPages(A)] },
  'half-500': { backends: 2, only: FEW, faults: [{ ...brokenPages(A), every: 2 }] },
  'last-500': { backends: 1, faults: [brokenPages(A, span(8_000))] },
} satisfies Record<string, Incident>;

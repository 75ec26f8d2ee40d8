// The names of the rules that eject a backend. Each has a row in docs/reference/load-balancing.md, and all but the last
// two are applied by health/judge-backend.ts.

/** The cause that each rule reports. Several rules share one, and programs rely on its values. */
export const CAUSE_OF_RULE = {
  'consecutive-local-errors': 'consecutive-local-errors',
  'consecutive-gateway-errors': 'consecutive-gateway-errors',
  'failure-ratio': 'failure-ratio',
  'worse-than-peers': 'success-rate',
  'consecutive-errors': 'success-rate',
  'consecutive-errors-no-peer': 'failure-ratio',
  unreachable: 'unreachable',
  unresponsive: 'unresponsive',
} as const;

export type EjectionRule = keyof typeof CAUSE_OF_RULE;
export type EjectionCause = (typeof CAUSE_OF_RULE)[EjectionRule];

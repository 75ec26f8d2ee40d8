// The order in which a route's rules (IP lists, CORS, rate limit, basic auth, forward auth, fixed response) apply to a request. The
// edge works through this list; docs/routing.md and `explain` show the same one. A guard is another route whose
// rules the request must also pass (route-guards.ts).
import type { Route } from '../schema/schema.ts';

export const SITE_RULES = [
  { rule: 'addresses', fields: ['deny', 'allow'], refusal: 403 },
  { rule: 'cors', fields: ['cors'], refusal: 403 },
  { rule: 'rate-limit', fields: ['rateLimit'], refusal: 429 },
  { rule: 'basic-auth', fields: ['basicAuth'], refusal: 401 },
  { rule: 'forward-auth', fields: ['forwardAuth'], refusal: 401 },
  { rule: 'respond', fields: ['respond'], refusal: null },
] as const;

export type SiteRule = (typeof SITE_RULES)[number]['rule'];

/**
 * Returns the rules of `route` that apply to a request, in order. The `cors` of a guard is part of the CORS decision of
 * the route that is taken. A preflight gets only the IP lists and CORS: it has no password for basic auth, and its 429
 * would hide the real request's 429 from scripts.
 */
export function rulesOf(route: Route, isGuard: boolean, isPreflight: boolean): readonly SiteRule[] {
  return SITE_RULES.filter(
    ({ rule, fields }) =>
      fields.some((field) => route[field] !== undefined) &&
      (rule === 'cors' ? !isGuard : rule === 'addresses' || !isPreflight),
  ).map(({ rule }) => rule);
}

/** `cors` does not count: it refuses only preflights. */
export function hasRules({ allow, deny, rateLimit, basicAuth, forwardAuth, respond }: Route): boolean {
  return (respond ?? rateLimit ?? basicAuth ?? forwardAuth ?? allow ?? deny) !== undefined;
}

/** True if only some clients may take or pass the route. */
export function isProtected({ allow, basicAuth, forwardAuth, match }: Route): boolean {
  return (allow ?? basicAuth ?? forwardAuth ?? match.clients ?? match.headers ?? match.cookies) !== undefined;
}

/** A route whose rules a request must pass, although it takes another. */
export interface Guard extends Route {
  /** The route would redirect the request to its own URL. It is given without `respond`. */
  readonly isSkipped?: true;
}

/** What remains of a route when its redirect is skipped. Null if that was its only rule. */
export function skippedGuardOf({ respond: _, ...rest }: Route): Guard | null {
  return hasRules(rest) ? { ...rest, isSkipped: true } : null;
}

/** Skipped routes come first, or a fixed response of `taken` would bypass their rules. */
export function inRuleOrder(taken: Route, guards: readonly Guard[]): readonly Guard[] {
  if (guards.length === 0) return [taken];
  return [
    ...guards.filter(({ isSkipped }) => isSkipped),
    taken,
    ...guards.filter(({ isSkipped }) => !isSkipped),
  ];
}

// The rules of a route in the order in which they apply. The edge works through this list; docs/site-rules.md and
// `explain` show the same one.
import type { Route } from '../schema/schema.ts';

export const SITE_RULES = [
  { rule: 'addresses', fields: ['deny', 'allow'], refusal: 403 },
  { rule: 'rate-limit', fields: ['rateLimit'], refusal: 429 },
  { rule: 'basic-auth', fields: ['basicAuth'], refusal: 401 },
  { rule: 'respond', fields: ['respond'], refusal: null },
] as const;

export type SiteRule = (typeof SITE_RULES)[number]['rule'];

export function hasRules({ allow, deny, rateLimit, basicAuth, respond }: Route): boolean {
  return (respond ?? rateLimit ?? basicAuth ?? allow ?? deny) !== undefined;
}

// What the rules of a route would do with a request, without counting it.

import { SITE_RULES, type SiteRule } from '../../../core/config/routing/rule-order.ts';
import type { Route } from '../../../core/config/schema/schema.ts';
import { type Fields, fieldValue } from '../../../core/http/fields.ts';
import { addressRefusal } from '../../../core/site-rules/addresses.ts';
import { defaultStatus } from '../../../core/site-rules/fixed-answer.ts';
import type { Passwords } from '../../isolate/passwords.ts';
import type { RuleLine } from '../decisions/explanation.ts';

interface Asked {
  readonly route: Route;
  readonly clientIp: string;
  readonly received: Fields;
  readonly passwords: Passwords;
}

/** In their order, as far as the request comes. */
export async function explainRules(asked: Asked): Promise<RuleLine[]> {
  const lines: RuleLine[] = [];
  for (const { rule, fields } of SITE_RULES) {
    if (fields.every((field) => asked.route[field] === undefined)) continue;
    const { passes, reason } = await EXPLAIN[rule](asked);
    lines.push({ rule, passes, reason });
    if (!passes) break;
  }
  return lines;
}

type Verdict = Omit<RuleLine, 'rule'>;

const EXPLAIN: Record<SiteRule, (asked: Asked) => Verdict | Promise<Verdict>> = {
  addresses({ route, clientIp }) {
    const refusal = addressRefusal(clientIp, route);
    return { passes: refusal === null, reason: refusal ?? 'served' };
  },
  'rate-limit': () => ({ passes: true, reason: 'not counted by explain' }),
  async 'basic-auth'({ route: { basicAuth }, received, passwords }) {
    const given = fieldValue(received, 'authorization') ?? null;
    // The caller chooses `clientIp`, so it could get a new budget with each call, or spend a real client's.
    const { type } = await passwords.check(given, basicAuth?.users ?? {}, 'explain');
    if (type === 'throttled') return { passes: false, reason: 'not checked: too many wrong passwords' };
    const passes = type === 'right';
    return { passes, reason: passes ? 'right password' : given === null ? 'no password' : 'wrong password' };
  },
  respond({ route: { respond } }) {
    const status = respond?.status ?? defaultStatus(respond?.headers ?? {});
    return { passes: false, reason: `the edge answers ${status}` };
  },
};

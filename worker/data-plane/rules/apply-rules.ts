// The rules of a route, applied in the order of core/site-rules/order.ts before the cache and the pool are asked.
import type { Asker } from '../../../core/config/route-table.ts';
import type { Route } from '../../../core/config/schema.ts';
import { starsOf } from '../../../core/glob.ts';
import type { Fields } from '../../../core/http/fields.ts';
import type { Target } from '../../../core/http/target.ts';
import { addressRefusal } from '../../../core/site-rules/addresses.ts';
import { defaultStatus, fixedAnswer } from '../../../core/site-rules/fixed-answer.ts';
import { SITE_RULES, type SiteRule } from '../../../core/site-rules/order.ts';
import type { Filling } from '../../../core/site-rules/placeholders.ts';
import type { EdgeError } from '../request/edge-error.ts';
import type { Visit } from '../request/visit.ts';
import { checkBasicAuth } from './check-basic-auth.ts';
import { checkRateLimit } from './check-rate-limit.ts';

export function hasRules({ allow, deny, rateLimit, basicAuth, respond }: Route): boolean {
  return (
    respond !== undefined ||
    rateLimit !== undefined ||
    basicAuth !== undefined ||
    allow !== undefined ||
    deny !== undefined
  );
}

/** Null: the request passes. `received`: its headers as the client sent them. */
export async function applyRules(visit: Visit, received: Fields): Promise<Response | EdgeError | null> {
  const { route, tally } = visit;
  for (const { rule, fields } of SITE_RULES) {
    if (fields.every((field) => route[field] === undefined)) continue;
    const answer = await RULES[rule](visit, received);
    tally.record?.ruled({ rule, passes: answer === null, reason: reasonOf(answer) });
    if (answer !== null) return answer;
  }
  return null;
}

function reasonOf(answer: Response | EdgeError | null): string {
  if (answer === null) return 'passed';
  return answer instanceof Response ? `the edge answers ${answer.status}` : answer.detail;
}

/** What the cache and the origin get of a request whose password the edge checks. */
export function withoutPassword({ received, peer }: Asker): Asker {
  return { received: received.filter(([name]) => name !== 'authorization'), peer };
}

type Apply = (visit: Visit, received: Fields) => Response | EdgeError | null | Promise<EdgeError | null>;

const RULES: Record<SiteRule, Apply> = {
  addresses(visit) {
    const { allow = [], deny = [] } = visit.route;
    if (allow.length === 0 && deny.length === 0) return null;
    const refusal = addressRefusal(visit.clientIp, { allow, deny });
    return (
      refusal && {
        code: 'address-refused',
        detail: `Clients with the address ${visit.clientIp || '(unknown)'} are not served`,
      }
    );
  },

  'rate-limit': (visit) => checkRateLimit(visit, visit.route, visit.clientIp),

  'basic-auth': (visit, received) => checkBasicAuth(visit, visit.route, visit.clientIp, received),

  respond({ route, target, asked, request, edge, tally }) {
    const { respond } = route;
    if (respond === undefined) return null;
    if (tally.ruled) tally.ruled.isFixed = true;
    const { status = defaultStatus(respond.headers) } = respond;
    const requestId = tally.record?.id ?? edge.newRequestId();
    const { fields, body } = fixedAnswer(respond, fillingOf(route, [target, asked], requestId, status));
    const headers = new Headers(fields.map(([name, value]): [string, string] => [name, value]));
    for (const [name, value] of Object.entries(route.response.setHeaders)) headers.set(name, value);
    const isBodiless = request.method === 'HEAD' || [204, 205, 304].includes(status);
    return new Response(isBodiless ? null : body, { status, headers });
  },
};

/** `targets`: the URL that the client asked for, then that of the request. */
export function fillingOf(
  { match }: Route,
  targets: readonly [Target, Target],
  requestId: string,
  status: number,
): Filling {
  const [target] = targets;
  const hosts = targets.map(({ host }) => host.replace(/:\d+$/, ''));
  const hostParts = match.hosts.flatMap((pattern) =>
    hosts.map((host) => starsOf(pattern.toLowerCase(), host)),
  );
  const pathParts = match.paths.map((pattern) => starsOf(pattern, target.path));
  const first = (parts: readonly (readonly string[] | null)[]) => parts.find((stars) => stars !== null) ?? [];
  return { target, requestId, status, hostParts: first(hostParts), pathParts: first(pathParts) };
}

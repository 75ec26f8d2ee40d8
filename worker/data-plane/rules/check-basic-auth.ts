// The `basicAuth` rule of a route.
import type { Route } from '../../../core/config/schema/schema.ts';
import { type Fields, fieldValue } from '../../../core/http/fields.ts';
import { clientNetwork } from '../../../core/site-rules/client-network.ts';
import type { EdgeError } from '../request/edge-error.ts';
import type { Visit } from '../request/visit.ts';

/** Null: the request passes. `received`: its headers as the client sent them. */
export async function checkBasicAuth(
  { edge }: Visit,
  route: Route,
  clientIp: string,
  received: Fields,
): Promise<EdgeError | null> {
  const { basicAuth } = route;
  if (basicAuth === undefined) return null;
  const given = fieldValue(received, 'authorization') ?? null;
  const verdict = await edge.passwords.check(given, basicAuth.users, clientNetwork(clientIp));
  if (verdict.type === 'right') return null;
  if (verdict.type === 'throttled') {
    const retryAfterSeconds = Math.ceil(verdict.retryAfterMs / 1_000);
    const detail = `Too many failed login attempts; try again in ${retryAfterSeconds} s`;
    return { code: 'rate-limited', retryAfterSeconds, detail };
  }
  const realm = basicAuth.realm.replace(/["\\]/g, '\\$&');
  return {
    code: 'wrong-credentials',
    detail: given === null ? 'Authentication required' : 'Invalid user name or password',
    fields: [['www-authenticate', `Basic realm="${realm}", charset="UTF-8"`]],
  };
}

// The checks of a response given the request's identity: what is refused, and which headers others never get.
import { expect, it } from 'vitest';
import type { CachePolicy } from '../../../../core/cache/policy.ts';
import { identityOf, type RequestIdentity } from '../../../../core/cache/request-identity.ts';
import type { SlicedBody } from '../../../../core/cache/stored-response.ts';
import { evaluateResponse, type ResponseContext } from '../../../../core/cache/storing/storable.ts';
import type { Fields } from '../../../../core/http/fields.ts';
import { DEFAULT_CACHE_POLICY } from '../../../support/cache/default-cache-policy.ts';

interface Given {
  readonly status?: number;
  readonly control?: string;
  readonly fields?: Fields;
  readonly identity?: Partial<RequestIdentity>;
  readonly context?: Partial<ResponseContext>;
  readonly policy?: Partial<CachePolicy>;
}

const NOW = Date.UTC(2026, 10, 21, 12);
const COOKIE: Fields = [['set-cookie', 'a=1']];
const EVENTS: Fields = [['content-type', 'text/event-stream']];
const FRAGMENT: Fields = [['content-range', 'bytes 0-0/2']];

function evaluate({ status = 200, control = 'max-age=60', fields = [], ...given }: Given) {
  const identity = { ...identityOf({ fields: [] }, []), ...given.identity };
  return evaluateResponse(
    { status, fields: [['cache-control', control], ...fields] },
    { keyParts: [], vary: [], identity, requestedAt: NOW, receivedAt: NOW, ...given.context },
    { ...DEFAULT_CACHE_POLICY, ...given.policy },
  );
}

function stored(given: Given) {
  const decision = evaluate(given);
  if (decision.type !== 'storable') throw new Error(`Not stored: ${decision.reason}`);
  return decision.stored;
}

it.each<[string, Given]>([
  ['session', { identity: { hasSession: true }, control: 'public, max-age=60' }],
  ['authorization', { identity: { isSignedIn: true }, control: 'must-revalidate, max-age=60' }],
  ['storable', { identity: { isSignedIn: true }, control: 'public, max-age=60' }],
  ['status', { status: 304 }],
  ['status', { status: 412 }],
  ['status', { status: 600 }],
  ['storable', { status: 599 }],
  ['content-range', { fields: FRAGMENT }],
  ['storable', { fields: EVENTS }],
  ['event-stream', { fields: EVENTS, control: 'no-cache, max-age=60' }],
  ['event-stream', { fields: EVENTS, control: 'public', policy: { defaultTtlSeconds: 60 } }],
  ['set-cookie', { fields: COOKIE, policy: { setCookie: 'bypass' } }],
  [
    'set-cookie',
    { fields: COOKIE, policy: { setCookie: 'bypass' }, control: 'public, private="set-cookie", max-age=60' },
  ],
  ['storable', { fields: COOKIE, control: 'public, private="set-cookie", max-age=60' }],
])('decides "%s" for %j', (expected, given) => {
  const decision = evaluate(given);
  expect(decision.type === 'storable' ? decision.type : decision.reason).toBe(expected);
});

it.each<[string, boolean, Given]>([
  ['x-user', true, { fields: [['x-user', 'ann']] }],
  ['x-user', false, { fields: [['x-user', 'ann']], control: 'private="x-user", max-age=60' }],
  ['x-user', false, { fields: [['x-user', 'ann']], control: 'no-cache="x-user", max-age=60' }],
  ['set-cookie', false, { fields: COOKIE, policy: { setCookie: 'strip' } }],
  ['set-cookie', true, { fields: COOKIE, policy: { setCookie: 'keep' } }],
  ['content-range', false, { fields: [['content-range', 'bytes 0-1/2']] }],
  ['content-length', true, { fields: [['content-length', '2']] }],
])('keeps %s: %s for %j', (name, isKept, given) => {
  expect(stored(given).fields.some(([kept]) => kept === name)).toBe(isKept);
});

it('records whose request the response was for', () => {
  const identity = { authorization: 'route', credentialsHash: 7 } as const;
  expect(stored({ identity })).toMatchObject({ servesAuthorized: true, credentialsHash: 7 });
  expect(stored({}).servesAuthorized).toBe(false);
  expect(stored({})).not.toHaveProperty('credentialsHash');
});

it('keeps the slices of a confirmed head', () => {
  const sliced = { bytes: 2 } as SlicedBody;
  expect(stored({ context: { sliced } }).sliced).toBe(sliced);
  expect(stored({})).not.toHaveProperty('sliced');
});

it("leaves the route's window for revalidation to what is no error", () => {
  expect([399, 400].map((status) => stored({ status }).staleWhileRevalidateSeconds)).toEqual([null, 0]);
});

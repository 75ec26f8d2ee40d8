// Sticky sessions: reads from a client's cookie which backend of a pool it is bound to, and creates the cookie for a
// response. Only this edge uses the cookie, so it is removed from what origins and the cache see.
import type { Config, Pool } from '../../../core/config/schema/schema.ts';
import { backendAt, isDiscovered } from '../../../core/control-plane/discovery/discovered-backends.ts';
import type { Fields } from '../../../core/http/fields.ts';
import { cookieValues, withoutCookies } from '../../../core/http/named-values.ts';
import type { Target } from '../../../core/http/url/target.ts';
import {
  type AffinityClaim,
  type HeldAffinity,
  isCookieDue,
  isCurrent,
  newestClaim,
  rulesForStream,
} from '../../../core/load-balancing/selection/affinity.ts';
import { affinityAttributes } from '../../../core/load-balancing/selection/affinity-attributes.ts';
import type { Pinned } from '../../../core/load-balancing/selection/skip-reasons.ts';
import type { AffinitySigner } from '../../isolate/affinity-signer.ts';
import type { RuntimeBackend, RuntimePool } from '../../isolate/runtime-pool.ts';

export interface ClientAffinity {
  /** The pool whose backends are meant. */
  readonly pool: RuntimePool;
  readonly signer: AffinitySigner;
  /** The backend and expiry that the client's cookie names; null if it has no valid cookie. */
  readonly held: HeldAffinity | null;
  readonly pinned: Pinned | null;
}

/** `received`: the client's own fields. null if the pool has no affinity, or there is no secret to sign with. */
export async function clientAffinity(
  signer: AffinitySigner | null,
  pool: RuntimePool,
  received: Fields,
  nowMs: number,
): Promise<ClientAffinity | null> {
  const rules = pool.config.affinity;
  if (rules.type === 'none' || signer === null) return null;
  const claim = await validClaim(signer, pool.name, rules, received, nowMs);
  if (claim === null) return { pool, signer, held: null, pinned: null };
  const found = (await aliasesOf(signer, pool)).indexOf(claim.alias);
  if (found < 0) return { pool, signer, held: null, pinned: null };
  const index = found % pool.backends.length;
  const { expiresAt } = claim;
  const pinned = { index, exclusive: rules.onUnavailable === 'none' };
  return { pool, signer, held: { index, expiresAt }, pinned };
}

/** A browser keeps one cookie of a name for the host, and one for each domain above it. */
const COOKIES_MAX = 3;

/** The content of the client's newest cookie that was signed for the pool and is still valid; null if there is none. */
export async function validClaim(
  signer: AffinitySigner,
  pool: string,
  rules: Pool['affinity'],
  received: Fields,
  nowMs: number,
): Promise<AffinityClaim | null> {
  const claims: AffinityClaim[] = [];
  for (const value of cookieValues(received, (name) => name === rules.name).slice(0, COOKIES_MAX)) {
    const claim = await signer.open(pool, value);
    if (claim !== null && isCurrent(claim, rules, nowMs)) claims.push(claim);
  }
  return newestClaim(claims, rules, nowMs);
}

/** A Set-Cookie value for a response of `backend`; null if the client keeps its cookie. */
export async function affinityCookie(
  { pool, signer, held }: ClientAffinity,
  backend: RuntimeBackend,
  visitor: Pick<Target, 'scheme' | 'host'>,
  nowMs: number,
  opensStream = false,
): Promise<string | null> {
  const { affinity, backends } = pool.config;
  const index = pool.backends.indexOf(backend);
  const rules = opensStream ? rulesForStream(affinity, backends[index]?.state ?? '') : affinity;
  if (index < 0 || !isCookieDue(held, index, backends, rules, nowMs)) return null;
  const alias = (await aliasesOf(signer, pool))[index];
  if (alias === undefined) throw new Error(`Cannot pin a client: backend "${backend.id}" has no alias`);
  const { name, ttlSeconds, epoch } = rules;
  const value = await signer.seal(pool.name, { alias, expiresAt: nowMs + ttlSeconds * 1_000, epoch });
  return `${name}=${value}; ${affinityAttributes(rules, visitor)}`;
}

const aliases = new WeakMap<AffinitySigner, WeakMap<Pool, readonly string[]>>();

/**
 * The aliases (opaque names used in cookies) of a pool's backends by index, computed once for each secret and version
 * of the pool. With discovery those of the backends that they override follow, so that an override keeps their clients.
 */
async function aliasesOf(signer: AffinitySigner, pool: RuntimePool): Promise<readonly string[]> {
  const ofSigner = aliases.get(signer) ?? new WeakMap<Pool, readonly string[]>();
  aliases.set(signer, ofSigner);
  let made = ofSigner.get(pool.config);
  if (!made) {
    const { backends, discovery } = pool.config;
    const configured = discovery === undefined ? [] : backends.filter((backend) => !isDiscovered(backend));
    const ids = [...backends, ...configured.map((backend) => backendAt(backend.url) ?? backend)];
    made = await Promise.all(ids.map(({ id }) => signer.alias(pool.name, id)));
    ofSigner.set(pool.config, made);
  }
  return made;
}

const cookieNames = new WeakMap<Config, ReadonlySet<string>>();

/** Removes the affinity cookies of all pools. */
export function withoutAffinityCookies(config: Config, fields: Fields): Fields {
  let names = cookieNames.get(config);
  if (!names) {
    const all = Object.values(config.pools).flatMap(({ affinity }) =>
      affinity.type === 'cookie' ? [affinity.name] : [],
    );
    names = new Set(all);
    cookieNames.set(config, names);
  }
  return names.size === 0 ? fields : withoutCookies(fields, names);
}

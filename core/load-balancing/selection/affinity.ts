// Session affinity (sticky sessions) by a signed cookie: formats and parses the cookie, and decides when a client needs
// a new one. The caller computes the MACs. The value is "1.ALIAS.EXPIRY.EPOCH.MAC", with numbers in base 36 and EXPIRY
// in epoch seconds. ALIAS stands for the backend's id, and MAC signs everything together with the name of the pool.
// Both are HMAC-SHA-256 (RFC 2104), so a client learns neither names nor addresses and cannot choose a backend. A
// cookie that cannot be verified is ignored.

export interface AffinityRules {
  readonly ttlSeconds: number;
  readonly onUnavailable: 'temporary' | 'sticky' | 'none';
  /** Cookies with another epoch are invalid. */
  readonly epoch: number;
}

/** The content of a cookie. */
export interface AffinityClaim {
  readonly alias: string;
  /** Epoch ms. */
  readonly expiresAt: number;
  readonly epoch: number;
}

const VALUE = /^1\.([\w-]{16})\.([0-9a-z]{1,8})\.([0-9a-z]{1,11})\.([\w-]{43})$/;
/** 96 bits: nobody finds an alias by guessing. */
const ALIAS_CHARACTERS = 16;

/** The text whose MAC is a backend's alias. The same secret gives the same alias everywhere. */
export function aliasText(pool: string, backend: string): string {
  return `roundel affinity alias\n${pool}\n${backend}`;
}

/** `mac`: of the text above, 43 characters of base64url without padding. */
export function aliasOf(mac: string): string {
  return mac.slice(0, ALIAS_CHARACTERS);
}

/** A cookie's value without its MAC, and the text that the MAC signs. */
export interface UnsignedAffinity {
  readonly value: string;
  readonly text: string;
}

/** `expiresAt` is rounded up to whole seconds. */
export function unsignedAffinity(pool: string, claim: AffinityClaim): UnsignedAffinity {
  const expiry = Math.ceil(claim.expiresAt / 1_000);
  return unsigned(pool, `${claim.alias}.${expiry.toString(36)}.${claim.epoch.toString(36)}`);
}

/** The complete value of the cookie. */
export function sealedAffinity({ value }: UnsignedAffinity, mac: string): string {
  return `${value}.${mac}`;
}

/** The content of a cookie's value, and the text that its MAC must match. Null if the value is malformed. */
export function readAffinity(
  pool: string,
  value: string,
): { readonly claim: AffinityClaim; readonly text: string; readonly mac: string } | null {
  const [, alias = '', expiry = '', epoch = '', mac = ''] = VALUE.exec(value) ?? [];
  if (mac === '') return null;
  const { text } = unsigned(pool, `${alias}.${expiry}.${epoch}`);
  const expiresAt = Number.parseInt(expiry, 36) * 1_000;
  return { claim: { alias, expiresAt, epoch: Number.parseInt(epoch, 36) }, text, mac };
}

/** True if the cookie has neither expired nor been invalidated. */
export function isCurrent({ expiresAt, epoch }: AffinityClaim, rules: AffinityRules, nowMs: number): boolean {
  return epoch === rules.epoch && expiresAt > nowMs;
}

/** Covers the rounding of the expiry, and clocks that differ between edges. */
const EXPIRY_SLACK_MS = 5_000;

const outlastsTtl = (expiresAt: number, { ttlSeconds }: AffinityRules, nowMs: number): boolean =>
  expiresAt > nowMs + ttlSeconds * 1_000 + EXPIRY_SLACK_MS;

/** No request renews a cookie while its client only uses a WebSocket or an event stream. Restarts end those sooner. */
const STREAM_SECONDS = 30 * 86_400;

/** The rules for a response that opens such a stream. A draining backend is meant to lose its clients. */
export const rulesForStream = <Rules extends AffinityRules>(rules: Rules, backendState: string): Rules =>
  backendState === 'active' && rules.ttlSeconds < STREAM_SECONDS
    ? { ...rules, ttlSeconds: STREAM_SECONDS }
    : rules;

/**
 * The claim that was issued last. A browser keeps a cookie for the host beside one for its domain, and a new cookie
 * replaces only one of them. `claims` are in the order of the request, which has older cookies first (RFC 6265 §5.4).
 */
export function newestClaim(
  claims: readonly AffinityClaim[],
  rules: AffinityRules,
  nowMs: number,
): AffinityClaim | null {
  // A claim that outlasts the TTL is from before the TTL was lowered, or from a stream, and its age is unknown.
  const rank = ({ expiresAt }: AffinityClaim) => (outlastsTtl(expiresAt, rules, nowMs) ? 0 : expiresAt);
  return claims.reduce<AffinityClaim | null>(
    (newest, claim) => (newest !== null && rank(newest) > rank(claim) ? newest : claim),
    null,
  );
}

/** The backend that a client's cookie names. */
export interface HeldAffinity {
  readonly index: number;
  readonly expiresAt: number;
}

/**
 * Returns whether the response from backend `served` sets a new cookie. A valid cookie is renewed in the second half of
 * its TTL, unless its backend is draining and is meant to lose clients: that one only shortens a stream's cookie to the TTL.
 * If another backend responded, the client moves
 * there permanently only if its own backend is disabled or has weight 0, or with `sticky`. O(1).
 */
export function isCookieDue(
  held: HeldAffinity | null,
  served: number,
  backends: readonly { readonly state: 'active' | 'draining' | 'disabled'; readonly weight: number }[],
  rules: AffinityRules,
  nowMs: number,
): boolean {
  const own = held && backends[held.index];
  if (!own) return true;
  if (held.index === served)
    return own.state === 'active'
      ? held.expiresAt - nowMs < rules.ttlSeconds * 500
      : outlastsTtl(held.expiresAt, rules, nowMs);
  return rules.onUnavailable === 'sticky' || own.state === 'disabled' || own.weight === 0;
}

function unsigned(pool: string, claim: string): UnsignedAffinity {
  return { value: `1.${claim}`, text: `roundel affinity 1\n${pool}\n${claim}` };
}

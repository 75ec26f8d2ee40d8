// Finds in the named values of a log line how long a backend took to respond.

/** `field`: the name under which the log has it. */
export type LoggedDuration = { readonly ms: number; readonly field: string } | 'no-backend' | null;

/** Milliseconds per unit, of Roundel, HAProxy, nginx, Cloudflare and CloudFront. A slow client cannot prolong these. */
const UNTIL_HEADERS = {
  durationMs: 1,
  Tr: 1,
  upstream_header_time: 1_000,
  uht: 1_000,
  OriginResponseHeaderReceiveDurationMs: 1,
  'time-to-first-byte': 1_000,
};
/** Of nginx, Cloudflare, Traefik, Caddy and the W3C format. A backend's own time comes before the whole request's. */
const UNTIL_END = {
  upstream_response_time: 1_000,
  urt: 1_000,
  OriginResponseDurationMs: 1,
  OriginDuration: 1e-6,
  request_duration_in_ms: 1,
  request_time: 1_000,
  rt: 1_000,
  duration: 1_000,
  'time-taken': 1_000,
};
const FIELDS = Object.entries({ ...UNTIL_HEADERS, ...UNTIL_END });
/** A larger body does not fit into socket buffers, so the client's bandwidth decides when it ends. */
const BODY_BYTES_MAX = 256 * 1024;

/** `no-backend` if none has responded, as for a cache hit. Null for a retry or a download, and if the line does not say. */
export function durationIn(values: Readonly<Record<string, unknown>>, bytes: number): LoggedDuration {
  const cache = values.upstream_cache_status ?? values['x-edge-result-type'];
  if (/^(?:hit|stale|updating|redirect)$/i.test(String(cache))) return 'no-backend';
  const [field, unitMs = 0] = FIELDS.find(([name]) => values[name] !== undefined) ?? [];
  if (field === undefined) return null;
  // Without a backend, nginx writes "-" or nothing, HAProxy -1, and Cloudflare and Traefik 0.
  if ((field.startsWith('Origin') ? /^0$/ : /^(?:-1?)?$/).test(String(values[field]))) return 'no-backend';
  if ((field in UNTIL_END && bytes > BODY_BYTES_MAX) || (values.attempts ?? 1) !== 1) return null;
  // After a retry, nginx writes a list.
  const ms = unitMs * Number(String(values[field]));
  return ms >= 0 ? { ms, field } : null;
}

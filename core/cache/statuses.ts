// Sets of HTTP status codes, for deciding whether a response may be cached.

/** RFC 9110 §15.1 without 206: may be stored even if the response states no lifetime. */
export const HEURISTICALLY_CACHEABLE: ReadonlySet<number> = new Set([
  200, 203, 204, 300, 301, 308, 404, 405, 410, 414, 501,
]);

/** These are about the preferences, the timing, the conditions, the size or the rate of one request. */
export const STATUSES_OF_THE_REQUEST: ReadonlySet<number> = new Set([
  304, 406, 408, 412, 413, 416, 421, 425, 429, 431,
]);

/**
 * Codes whose caching rules this cache implements (RFC 9111 §5.2.2.3 `must-understand`): the final codes of RFC 9110
 * without special rules.
 */
export const UNDERSTOOD: ReadonlySet<number> = new Set([
  ...HEURISTICALLY_CACHEABLE,
  201,
  202,
  205,
  302,
  303,
  307,
  400,
  401,
  402,
  403,
  406,
  407,
  408,
  409,
  411,
  412,
  413,
  415,
  416,
  417,
  421,
  422,
  426,
  500,
  502,
  503,
  504,
  505,
]);

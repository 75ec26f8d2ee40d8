// Stops a Worker whose compatibility date is too old while it loads, so that its deployment fails and names the cause.

/**
 * WeakRef came on this date, and can be detected. Roundel also needs earlier changes, without which it would fail only
 * under traffic: `request_cf_overrides_cache_rules` and `handle_cross_request_promise_resolution`.
 */
export const COMPATIBILITY_DATE_MIN = '2025-05-05';

if (typeof WeakRef === 'undefined') {
  throw new Error(
    `Roundel needs compatibility_date ${COMPATIBILITY_DATE_MIN} or later, with WeakRef enabled`,
  );
}

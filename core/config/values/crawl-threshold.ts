// The default and the range of `cache.crawlThreshold`, which core/cache/admission applies.

/** Above the size of most sites, so that a cache warmer which does not announce itself still works. */
export const DEFAULT_CRAWL_THRESHOLD = 10_000;
/** With less, the sample of reads is too small to tell a popular site from a crawl. */
export const CRAWL_THRESHOLD_MIN = 500;
export const CRAWL_THRESHOLD_MAX = 1_000_000;

// Emulates which responses a Cloudflare zone caches, and for how long (cache/concepts/default-cache-behavior and
// cache-control; partials/cache/edge-ttl; workers/runtime-apis/request for a Worker's `cf` options).
import { type FieldLine, fieldValue } from './field-lines.ts';

/** The cache options in the `cf` of a Worker's fetch. */
export interface CfCacheOptions {
  readonly cacheEverything?: boolean;
  readonly cacheTtl?: number;
  /** A negative TTL disables caching. */
  readonly cacheTtlByStatus?: Readonly<Record<string, number>>;
  readonly cacheKey?: string;
  /** The runtime turns `cache: 'no-store'` into "bypass". */
  readonly cacheLevel?: string;
}

const EXTENSIONS =
  '7z avi avif apk bin bmp bz2 class css csv doc docx dmg ejs eot eps exe flac gif gz ico iso jar jpg jpeg js mid midi ' +
  'mkv mp3 mp4 ogg otf pdf pict pls png ppt pptx ps rar svg svgz swf tar tif tiff ttf webm webp woff woff2 xls xlsx zip zst';
const CACHED_PATH = new RegExp(`\\.(?:${EXTENSIONS.replaceAll(' ', '|')})$`, 'i');

/** Whether the request goes through the cache at all. `isEverything`: the zone has a "cache everything" rule. */
export function isCacheable(
  method: string,
  target: string,
  options: CfCacheOptions,
  isEverything: boolean,
): boolean {
  if ((method !== 'GET' && method !== 'HEAD') || options.cacheLevel === 'bypass') return false;
  const path = target.split('?', 1)[0] ?? '';
  return (
    isEverything ||
    options.cacheEverything === true ||
    options.cacheTtl !== undefined ||
    path === '/robots.txt' ||
    CACHED_PATH.test(path)
  );
}

/** By status, for responses without an explicit freshness lifetime. */
const DEFAULT_TTL_SECONDS = new Map([
  [200, 7_200],
  [206, 7_200],
  [301, 7_200],
  [302, 1_200],
  [303, 1_200],
  [404, 180],
  [410, 180],
]);

export interface CacheCandidate {
  readonly status: number;
  readonly fields: readonly FieldLine[];
  readonly hasAuthorization: boolean;
  readonly now: number;
}

/** Returns 0 if the response must not be stored. */
export function lifetimeSeconds(response: CacheCandidate, options: CfCacheOptions): number {
  const requested = requestedTtlSeconds(response.status, options);
  return Math.max(0, requested ?? headerTtlSeconds(response));
}

function requestedTtlSeconds(
  status: number,
  { cacheTtl, cacheTtlByStatus }: CfCacheOptions,
): number | undefined {
  const found = Object.entries(cacheTtlByStatus ?? {}).find(([range]) => {
    const [from = 0, to = from] = range.split('-').map(Number);
    return from <= status && status <= to;
  });
  return found ? found[1] : cacheTtl;
}

function headerTtlSeconds({ status, fields, hasAuthorization, now }: CacheCandidate): number {
  const control =
    fieldValue(fields, 'cloudflare-cdn-cache-control') ??
    fieldValue(fields, 'cdn-cache-control') ??
    fieldValue(fields, 'cache-control') ??
    '';
  const directives = new Map(
    control.split(',').map((part) => {
      const [name = '', value = ''] = part.trim().toLowerCase().split('=');
      return [name, value.replaceAll('"', '')] as const;
    }),
  );
  const isForbidden =
    ['private', 'no-store', 'no-cache'].some((name) => directives.has(name)) ||
    fieldValue(fields, 'set-cookie') !== undefined ||
    fieldValue(fields, 'vary')?.trim() === '*';
  const isForAll = ['public', 'must-revalidate', 's-maxage'].some((name) => directives.has(name));
  if (isForbidden || (hasAuthorization && !isForAll)) return 0;
  const maxAge = directives.get('s-maxage') ?? directives.get('max-age');
  if (maxAge !== undefined) return Number(maxAge) || 0;
  const expires = fieldValue(fields, 'expires');
  if (expires !== undefined) return (Date.parse(expires) - now) / 1_000 || 0;
  return DEFAULT_TTL_SECONDS.get(status) ?? 0;
}

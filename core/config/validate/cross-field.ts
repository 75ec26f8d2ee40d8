// Validation rules that involve several fields. They read the raw document, so that one response names every mistake,
// even if the schema refuses some field too.

import { OBJECT_BYTES_DEFAULT } from '../schema/cache-schema.ts';
import { checkCors } from '../schema/cors-schema.ts';
import { checkForwardAuth } from '../schema/forward-auth-schema.ts';
import { checkOutlier } from '../schema/outlier-schema.ts';
import { checkRewrite } from '../schema/rewrite-schema.ts';
import { checkSiteRules } from '../schema/site-rules-schema.ts';
import { checkSplit } from '../schema/split-schema.ts';
import { checkStrategy } from '../schema/strategy-schema.ts';
import type { FieldError } from '../values/field-error.ts';
import { formatPath } from '../values/field-error.ts';
import { getOwn, isJsonObject } from '../values/json.ts';
import { parseOriginUrl } from '../values/origin-url.ts';
import { type Path, type ReportIssue, refuseRepeatedHeaders, refuseRepeatedNames } from '../values/refuse.ts';
import { checkAttempts } from './attempts-rules.ts';
import { checkHealth } from './health-rules.ts';
import { checkFallbacks, refuseMissingPool } from './pool-references.ts';
import { checkServerNames } from './server-name-rules.ts';
import { checkSharedLimits } from './shared-limit-rules.ts';

/** O(size of the document). */
export function crossFieldErrors(document: unknown): FieldError[] {
  const errors: FieldError[] = [];
  const refuse: ReportIssue = (path, message) => {
    errors.push({ path: formatPath(path), message });
  };

  const pools = getOwn(document, 'pools');
  if (isJsonObject(pools)) {
    checkFallbacks(pools, refuse);
    for (const [name, pool] of Object.entries(pools)) {
      const backends = getOwn(pool, 'backends');
      if (Array.isArray(backends)) refuseRepeatedIds(backends, ['pools', name, 'backends'], refuse);
      if (Array.isArray(backends)) checkServerNames(backends, ['pools', name, 'backends'], refuse);
      checkStrategy(getOwn(pool, 'strategy'), ['pools', name, 'strategy'], refuse);
      checkAttempts(pool, ['pools', name], refuse);
      checkOutlier(getOwn(pool, 'outlier'), ['pools', name, 'outlier'], refuse);
      checkHost(pool, ['pools', name], refuse);
      checkHealth(getOwn(pool, 'health'), ['pools', name, 'health'], refuse);
    }
  }

  const routes = getOwn(document, 'routes');
  if (Array.isArray(routes)) {
    refuseRepeatedIds(routes, ['routes'], refuse);
    checkSharedLimits(routes, refuse);
    routes.forEach((route, index) => {
      const path = ['routes', index];
      checkSplit(route, path, refuse);
      checkSiteRules(route, path, refuse);
      checkRewrite(route, path, refuse);
      checkCors(getOwn(route, 'cors'), [...path, 'cors'], refuse);
      refuseMissingPool(pools, getOwn(route, 'pool'), [...path, 'pool'], refuse);
      refuseMissingPool(pools, getOwn(getOwn(route, 'mirror'), 'pool'), [...path, 'mirror', 'pool'], refuse);
      const authPool = getOwn(getOwn(route, 'forwardAuth'), 'pool');
      refuseMissingPool(pools, authPool, [...path, 'forwardAuth', 'pool'], refuse);
      checkForwardAuth(route, pools, path, refuse);
      const split = getOwn(route, 'split');
      if (Array.isArray(split)) {
        split.forEach((part: unknown, splitIndex) => {
          refuseMissingPool(pools, getOwn(part, 'pool'), [...path, 'split', splitIndex, 'pool'], refuse);
        });
      }
      const cache = getOwn(route, 'cache');
      const cachePath = [...path, 'cache'];
      refuseRepeatedNames(getOwn(cache, 'targetedFields'), [...cachePath, 'targetedFields'], refuse);
      checkTtlBounds(cache, cachePath, refuse);
      checkSlicedBytes(cache, cachePath, refuse);
      const keyHeaders = getOwn(getOwn(cache, 'key'), 'headers');
      refuseRepeatedNames(keyHeaders, [...cachePath, 'key', 'headers'], refuse);
      for (const side of ['request', 'response']) {
        refuseRepeatedHeaders(
          getOwn(getOwn(route, side), 'setHeaders'),
          [...path, side, 'setHeaders'],
          refuse,
        );
      }
    });
  }

  const shards = getOwn(document, 'shards');
  const regions = getOwn(shards, 'regions');
  const replicas = getOwn(shards, 'replicas') ?? 3;
  if (Array.isArray(regions) && typeof replicas === 'number' && regions.length !== replicas) {
    refuse(
      ['shards', 'regions'],
      `must name one region per replica: ${replicas} replicas, ${regions.length} regions`,
    );
  }
  return errors;
}

function checkTtlBounds(cache: unknown, path: Path, refuse: ReportIssue): void {
  const [min, max] = [getOwn(cache, 'minTtlSeconds'), getOwn(cache, 'maxTtlSeconds')];
  if (typeof min === 'number' && typeof max === 'number' && min > max) {
    refuse([...path, 'minTtlSeconds'], `must be at most maxTtlSeconds, ${max} s`);
  }
}

function checkSlicedBytes(cache: unknown, path: Path, refuse: ReportIssue): void {
  const [whole, sliced] = [
    getOwn(cache, 'maxObjectBytes') ?? OBJECT_BYTES_DEFAULT,
    getOwn(cache, 'maxSlicedBytes'),
  ];
  if (typeof whole === 'number' && typeof sliced === 'number' && sliced > 0 && sliced <= whole) {
    refuse([...path, 'maxSlicedBytes'], `must be 0 or exceed maxObjectBytes, ${whole} bytes`);
  }
}

function refuseRepeatedIds(items: readonly unknown[], path: Path, refuse: ReportIssue): void {
  const firstIndex = new Map<string, number>();
  items.forEach((item, index) => {
    const id = getOwn(item, 'id');
    if (typeof id !== 'string') return;
    const first = firstIndex.get(id);
    if (first === undefined) firstIndex.set(id, index);
    else refuse([...path, index, 'id'], `must be unique: ${formatPath([...path, first])} has the same value`);
  });
}

/**
 * Names of Cloudflare's own that reach one application each. With another Host, fetch goes to the zone which that
 * name belongs to; sockets of Workers cannot connect to them; and they can be in no user's zone.
 */
const OWN_NAME_ONLY = /\.(?:workers|pages|r2)\.dev$/;

/** Refuses `passHost` for backends that accept only their own host name. O(backends). */
function checkHost(pool: unknown, path: Path, refuse: ReportIssue): void {
  const backends = getOwn(pool, 'backends');
  if (getOwn(pool, 'passHost') !== true || !Array.isArray(backends)) return;
  backends.forEach((backend: unknown, index) => {
    if ((getOwn(backend, 'binding') ?? getOwn(backend, 'hostHeader')) !== undefined) return;
    const url = getOwn(backend, 'url');
    const parsed = typeof url === 'string' ? parseOriginUrl(url) : null;
    if (!parsed?.ok || !OWN_NAME_ONLY.test(parsed.url.host)) return;
    refuse(
      [...path, 'backends', index, 'url'],
      `cannot receive the client's Host ("passHost"), because ${parsed.url.host} accepts only its own host ` +
        'name: use a custom domain, or remove "passHost" and let the application read X-Forwarded-Host',
    );
  });
}

// Determines a client's geographic region, so that nearby backends can be preferred. Cloudflare adds the continent and
// coordinates to each request. Self-hosted workerd adds nothing, so an edge there may be given its own region
// (ROUNDEL_REGION).
import { regionAt } from '../../core/load-balancing/selection/region-distance.ts';

export interface ClientLocation {
  /** Set by `explain` to name a region directly. */
  readonly region?: string | undefined;
  /** `cf` holds what Cloudflare knows. */
  readonly request?: { readonly cf?: unknown };
}

interface PlatformLocation {
  readonly continent?: unknown;
  /** Degrees, as text. */
  readonly latitude?: unknown;
  readonly longitude?: unknown;
}

/** A name of core/config/values/regions.ts, or a continent; null if unknown. */
export function clientRegion({ region, request }: ClientLocation): string | null {
  if (region !== undefined) return region;
  const { continent, latitude, longitude } = (request?.cf ?? {}) as PlatformLocation;
  if (typeof continent !== 'string') return null;
  return regionAt(continent, degrees(latitude), degrees(longitude));
}

function degrees(text: unknown): number {
  return typeof text === 'string' && text !== '' ? Number(text) : Number.NaN;
}

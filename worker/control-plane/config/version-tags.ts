// Makes the ETag of a configuration version, and handles If-None-Match, for the admin API's configuration and pool
// endpoints.
import { matchesTag, tagCondition } from '../../api/entity-tags.ts';

export function versionTag(version: number): { etag: string } {
  return { etag: `"v${version}"` };
}

/** A 304 if If-None-Match names the version, else null. */
export function notModified(request: Request, version: number): Response | null {
  const condition = tagCondition(request.headers, 'If-None-Match');
  if (!condition || !matchesTag(condition, `v${version}`)) return null;
  return new Response(null, { status: 304, headers: versionTag(version) });
}

// Schemas and entity tags of configuration versions.
import { z } from '@hono/zod-openapi';
import { matchesWeakly, tagCondition } from '../../api/entity-tags.ts';

export const versionSummarySchema = z
  .object({
    version: z.int(),
    createdAt: z.int().describe('Epoch ms.'),
    createdBy: z.string().describe("Role of the caller's token, or another source."),
  })
  .openapi('ConfigVersionSummary');

export const configVersionSchema = versionSummarySchema
  .extend({ config: z.unknown().openapi({ type: 'object' }) })
  .openapi('ConfigVersion');

export function versionTag(version: number): { etag: string } {
  return { etag: `"v${version}"` };
}

/** A 304 if If-None-Match names the version, else null. */
export function notModified(request: Request, version: number): Response | null {
  const condition = tagCondition(request.headers, 'If-None-Match');
  if (!condition || !matchesWeakly(condition, `v${version}`)) return null;
  return new Response(null, { status: 304, headers: versionTag(version) });
}

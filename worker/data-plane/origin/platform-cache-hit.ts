// Tells whether Cloudflare's cache has responded in place of a backend (core/http/origins/platform-cache.ts).
import { platformCacheStatus } from '../../../core/http/origins/platform-cache.ts';
import type { RuntimeBackend } from '../../isolate/runtime-pool.ts';
import { hasRelay } from './native-websocket.ts';
import type { OriginResponse } from './origin-message.ts';

/** The CF-Cache-Status of such a response, otherwise null. */
export function platformCacheHit(
  { binding }: Pick<RuntimeBackend, 'binding'>,
  { fields }: Pick<OriginResponse, 'fields'>,
): string | null {
  return platformCacheStatus(fields, { isSelfHosted: hasRelay, hasBinding: binding !== null });
}

// Sends a request to a backend through a Worker binding, such as a service binding, instead of the network
// (core/origins/binding.ts). Cloudflare's proxy is not in between, so every error is the backend's own. The bound
// Worker's cache may still be in between.
import { type Binding, boundOrigin, failureOfBinding } from '../../../core/origins/binding.ts';
import { boundCacheStatus, UNCACHED } from '../../../core/origins/platform-cache.ts';
import type { Service } from '../../isolate/runtime-pool.ts';
import { exactHeaders } from '../request/headers.ts';
import { isBodyOfGet, type OriginRequest, type OriginResponse, responseOf } from './origin-message.ts';

export async function sendByBinding(
  { request, backend, host, target, fields, body, signal }: OriginRequest,
  binding: Binding<Service>,
): Promise<OriginResponse> {
  if (binding.type === 'unusable') throw new Error(binding.problem);
  const named = boundOrigin(backend.origin, host);
  // A client can send a Host that no URL may have, which must not count as a failure of the backend.
  const url = new URL((URL.canParse(named) ? named : backend.origin) + target);
  const headers = exactHeaders(fields, request.headers);
  // A Worker gets the headers as they are, and frameworks expect this one.
  headers.set('host', url.host);
  const init = { headers, redirect: 'manual', encodeResponseBody: 'manual', cf: UNCACHED, signal } as const;
  let platform: Response;
  try {
    platform = isBodyOfGet(request, body)
      ? await binding.service.fetch(new Request(url, request), init)
      : await binding.service.fetch(url, { ...init, method: request.method, body });
  } catch (error) {
    throw failureOfBinding(binding.name, error);
  }
  const response = responseOf(platform);
  if (!platform.headers.has('cf-cache-status') || boundCacheStatus(response.fields) !== null) return response;
  // The response is the backend's own, so a static asset's HIT must not keep it out of the cache.
  const edited = new Response(platform.body, platform);
  edited.headers.delete('cf-cache-status');
  return responseOf(edited);
}

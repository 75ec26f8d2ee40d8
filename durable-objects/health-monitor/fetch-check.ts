// Sends one request of a health check with the runtime's `fetch`, bypassing all caches, or through a service binding.
// An error page from Cloudflare counts as a failure; a response from a cache throws `ServedByCache`.
import { type Binding, boundOrigin, failureOfBinding } from '../../core/http/origins/binding.ts';
import {
  boundCacheAdvice,
  boundCacheStatus,
  cacheAdvice,
  platformCacheStatus,
  UNCACHED,
} from '../../core/http/origins/platform-cache.ts';
import { FailedByPlatform, platformFailure } from '../../core/http/origins/platform-failure.ts';
import { hostnameOf } from '../../core/http/origins/transport.ts';
import { BodyPrefix } from './body-prefix.ts';
import type { ProbeResponse } from './check-response.ts';

export interface FetchedCheck {
  /** Scheme and authority. */
  readonly base: string;
  readonly target: string;
  readonly method: string;
  readonly headers: ReadonlyMap<string, string>;
  readonly signal: AbortSignal;
  readonly isOnCloudflare: boolean;
}

/** The response came from a cache, so it says nothing about the backend. */
export class ServedByCache extends Error {
  override readonly name = 'ServedByCache';
}

/** Rejects if there is no response, if it is not from the backend, and if the signal aborts. */
export async function fetchCheck(check: FetchedCheck): Promise<ProbeResponse> {
  const { base, target, method, headers, signal } = check;
  // `no-store` also bypasses what others have put into the cache. It adds two headers to the request, so requests of
  // clients do not use it.
  const init = {
    method,
    headers: [...headers],
    redirect: 'manual',
    cache: 'no-store',
    cf: UNCACHED,
    signal,
  } as const;
  const response = await fetch(base + target, init);
  const { status } = response;
  const fields = new Map(response.headers);
  const body = await prefixOf(response.body);
  const head = { status, field: (name: string) => fields.get(name) };
  const failure = platformFailure(head, body, hostnameOf(base));
  if (failure !== null) throw new FailedByPlatform(failure);
  const path = { isSelfHosted: !check.isOnCloudflare, hasBinding: false };
  const cacheStatus = platformCacheStatus([...fields], path);
  if (cacheStatus !== null) throw new ServedByCache(cacheAdvice(cacheStatus, hostnameOf(base)));
  return { status, fields, body };
}

/** Rejects like `fetchCheck`. `host`: the Host header, if it differs from that of `base`. */
export async function fetchThroughBinding(
  { base, host, target, method, headers, signal }: FetchedCheck & { readonly host: string | undefined },
  binding: Binding<Fetcher>,
): Promise<ProbeResponse> {
  if (binding.type === 'unusable') throw new Error(binding.problem);
  const url = new URL(boundOrigin(base, host) + target);
  const withHost = [...headers, ['host', url.host]];
  const response = await binding.service
    .fetch(url, { method, headers: withHost, redirect: 'manual', cf: UNCACHED, signal })
    .catch((error: unknown) => {
      throw failureOfBinding(binding.name, error);
    });
  const fields = new Map(response.headers);
  const body = await prefixOf(response.body);
  const cacheStatus = boundCacheStatus([...fields]);
  if (cacheStatus !== null) throw new ServedByCache(boundCacheAdvice(cacheStatus, binding.name));
  return { status: response.status, fields, body };
}

/** Reads the first 64 KiB of the body. Rejects if the body is truncated before that. */
async function prefixOf(body: ReadableStream<Uint8Array> | null): Promise<string> {
  const prefix = new BodyPrefix();
  if (body === null) return prefix.text();
  const reader = body.getReader();
  while (!prefix.isFull) {
    const { done, value } = await reader.read();
    if (done) return prefix.text();
    prefix.add(value);
  }
  // Not awaited, because a backend that keeps sending must not delay the probe.
  reader.cancel().catch(() => {});
  return prefix.text();
}

// Sends a request without a body to a backend over a keep-alive connection, by calling the connection pool
// (connection-pool.ts). Only self-hosted workerd has one.
import { env } from 'cloudflare:workers';
import { Http1ProtocolError, TruncatedResponseError } from '../../../core/http/wire/response-head.ts';
import { SocketNotOpened } from '../../../core/origins/transport.ts';
import { MESSAGE_HEADER, type PoolFailure, type PoolReply, type PoolRequest } from './pool-messages.ts';
import type { SocketResponse } from './socket-fetch.ts';

const { ROUNDEL_CONNECTIONS: pools } = env as { readonly ROUNDEL_CONNECTIONS?: { get(id: string): Fetcher } };

/**
 * Null where there is no pool, as on Cloudflare: the caller then opens its own connection. Rejects as `socketFetch`
 * does. The request may be sent twice.
 */
export async function pooledFetch(request: PoolRequest, signal: AbortSignal): Promise<SocketResponse | null> {
  if (pools === undefined) return null;
  const { headers, body } = await pools
    .get('pool')
    .fetch('http://pool/', { headers: { [MESSAGE_HEADER]: JSON.stringify(request) }, signal });
  const reply: PoolReply = JSON.parse(headers.get(MESSAGE_HEADER) ?? '');
  if ('failure' in reply) throw errorOf(reply.failure);
  return { ...reply.head, body: reply.hasBody ? body : null, switched: null };
}

function errorOf({ kind, message }: PoolFailure): Error {
  if (kind === 'not-opened' || kind === 'silent') return new SocketNotOpened(message, kind === 'silent');
  if (kind === 'cut-short') return new TruncatedResponseError(message);
  return kind === 'protocol' ? new Http1ProtocolError(message) : new Error(message);
}

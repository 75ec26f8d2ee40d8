// The messages between the edge and its keep-alive connection pool, which runs in another Worker (connection-pool.ts).
// Request and response heads travel as JSON in one header, so that the runtime changes nothing in them; the response
// body is passed as the body.
import type { ResponseHead } from '../../../core/http/wire/response-head.ts';
import type { SocketRequest } from './socket-fetch.ts';

export const MESSAGE_HEADER = 'message';

export type PoolRequest = Omit<SocketRequest, 'body' | 'bodyBytes' | 'signal' | 'handshake'>;

export interface PoolFailure {
  readonly kind: 'not-opened' | 'silent' | 'cut-short' | 'protocol' | 'other';
  readonly message: string;
}

export type PoolReply =
  | { readonly head: ResponseHead; readonly hasBody: boolean }
  | { readonly failure: PoolFailure };

// Decides who is at fault when an exchange with a backend fails. Ejection, circuit breakers, passive health, metrics,
// alerts and the access log all follow this decision, so nothing that a client does counts against a backend.

/** `unknown`: the client's upload may have caused it. The request counts as failed, but against no backend. */
export type Fault = 'client' | 'backend' | 'edge' | 'unknown';

export type Symptom =
  | 'no-connection'
  /** The connection closed before the response headers, or none came in time. */
  | 'closed'
  | 'timeout'
  /** A 5xx status, or invalid HTTP. */
  | 'bad-response'
  /** The response body broke off, or stopped. */
  | 'bad-body'
  /** The edge had run out of time or of subrequests. */
  | 'edge-limit';

/** Servers time out after a second or more, and a busy machine pauses for less. */
export const HELD_UP_MS = 800;

/** What a client has done to its request and the bodies. Times are epoch ms. */
export class ClientProgress {
  /** `none`: no body is streamed to the backend. `aborted`: the rest will not come, or exceeds the limit. */
  upload: 'none' | 'running' | 'sent' | 'aborted' = 'none';
  /** Set while the next piece of the request body is due from the client. */
  uploadAwaitedSince: number | null = null;
  /** The client has disconnected while its request waited for a backend, or for its response. */
  hasGivenUp = false;
  #longestPauseMs = 0;
  #pausedSince: number | null = null;

  /** The response body waits for the client to read, and so may the backend. */
  pauseDownload(nowMs: number): void {
    this.#pausedSince ??= nowMs;
  }

  resumeDownload(nowMs: number): void {
    this.#longestPauseMs = this.longestPauseMs(nowMs);
    this.#pausedSince = null;
  }

  /** Earlier pauses cannot have held up a request to a backend that begins now, such as one for the next slice. */
  beginAttempt(nowMs: number): void {
    this.#longestPauseMs = 0;
    if (this.#pausedSince !== null) this.#pausedSince = nowMs;
  }

  /** A slow client pauses too: the kernel takes more bytes only when much of its buffer is free. */
  longestPauseMs(nowMs: number): number {
    return Math.max(this.#longestPauseMs, nowMs - (this.#pausedSince ?? nowMs));
  }
}

/** An edge that reads its sockets late causes these itself. Backends close the connections that it leaves waiting. */
export const SYMPTOMS_OF_LAG: readonly Symptom[] = ['closed', 'timeout', 'bad-body'];

/** `hasLeft`: the client has disconnected. O(1). */
export function faultOf(symptom: Symptom, client: ClientProgress, hasLeft: boolean, nowMs: number): Fault {
  if (symptom === 'no-connection') return 'backend';
  const { upload, uploadAwaitedSince } = client;
  // A backend cannot be blamed for what it makes of half a request, or for one that the edge has cancelled.
  if (upload === 'aborted' || client.hasGivenUp) return 'client';
  if (uploadAwaitedSince !== null && (symptom === 'timeout' || nowMs - uploadAwaitedSince >= HELD_UP_MS))
    return 'client';
  switch (symptom) {
    case 'edge-limit':
      return 'edge';
    case 'bad-response':
      // A slow upload runs into the backend's deadline without ever stalling.
      return uploadAwaitedSince === null ? 'backend' : 'unknown';
    // A body that is too large or invalid makes any backend hang up or wait.
    case 'timeout':
      return upload === 'none' ? 'backend' : 'unknown';
    case 'closed':
      // The runtime reports the same error whichever side has disconnected.
      if (hasLeft) return 'client';
      return upload === 'none' ? 'backend' : 'unknown';
    case 'bad-body':
      if (hasLeft || client.longestPauseMs(nowMs) >= HELD_UP_MS) return 'client';
      return upload === 'running' ? 'unknown' : 'backend';
  }
}

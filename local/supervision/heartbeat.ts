// The supervisor's liveness check of one workerd process (worker/processes/heartbeat.ts), which also carries the
// announcement of a drain. Each heartbeat request stays open until the next gets a response: after a SIGTERM to the
// whole process group workerd accepts no connection, so an open request is the only way in.
import type { ClientRequest, RequestOptions } from 'node:http';
import { request } from '../support/http.ts';

export type HeartbeatResult = 'responded' | 'refused' | 'silent';

const RELEASE_AFTER_MISSED = 5;

export class Heartbeat {
  readonly #target: RequestOptions;
  #open: ClientRequest | null = null;
  #pending: ClientRequest | null = null;
  #result: HeartbeatResult = 'silent';
  #missed = 0;
  #sentAt = 0;
  #settledAt = 0;
  #announced: Promise<unknown> | undefined;

  constructor(target: RequestOptions) {
    this.#target = target;
  }

  /** How long the latest heartbeat has taken so far. */
  get latencyMs(): number {
    return (this.#pending === null ? this.#settledAt : performance.now()) - this.#sentAt;
  }

  /** Returns what happened since the last call, and sends a heartbeat unless one is pending. */
  beat(): HeartbeatResult {
    const result = this.#result;
    this.#result = 'silent';
    this.#missed = result === 'responded' ? 0 : this.#missed + 1;
    // If this workerd alone got SIGTERM, the open request keeps it from exiting.
    if (this.#missed === RELEASE_AFTER_MISSED) {
      this.#open?.end();
      this.#open = null;
    }
    // A full accept queue drops the attempt, and the kernel's own retries become ever rarer.
    if (this.#pending?.socket?.connecting) this.#pending.destroy();
    else if (this.#pending === null) void this.send();
    return result;
  }

  /** Resolves when the heartbeat gets a response or fails. */
  send(): Promise<void> {
    const sent = request({ ...this.#target, method: 'POST', agent: false });
    this.#pending = sent;
    this.#sentAt = performance.now();
    sent.setHeader('Roundel-Sent-At', Date.now());
    sent.flushHeaders();
    return new Promise((resolve) => {
      const settle = (result: HeartbeatResult) => {
        if (this.#pending !== sent) return;
        this.#pending = null;
        this.#result = result;
        this.#settledAt = performance.now();
        resolve();
      };
      sent.on('error', ({ code }: NodeJS.ErrnoException) =>
        settle(code === 'ECONNREFUSED' ? 'refused' : 'silent'),
      );
      sent.on('response', (response) => {
        response.resume();
        this.#open?.end();
        this.#open = sent;
        settle('responded');
      });
    });
  }

  /** Resolves when it is the best time to drain (worker/processes/response-hold.ts), or the process has exited. */
  holdResponses(): Promise<unknown> {
    return this.#call('PUT');
  }

  /** Tells the process that its objects are about to move (worker/shards/handover-grace.ts). */
  announceHandover(): Promise<unknown> {
    return this.#call('PATCH');
  }

  /** Resolves when the process has worked its way to this request, or has exited. */
  ping(): Promise<unknown> {
    return this.#call('HEAD');
  }

  #call(method: string): Promise<unknown> {
    const sent = request({ ...this.#target, method, agent: false });
    return new Promise((resolve) => sent.on('error', resolve).on('close', resolve).end());
  }

  /** Resolves when the process has written its counters and log lines, or has exited. */
  announceDrain(): Promise<unknown> {
    this.#announced ??= Promise.all(
      [this.#open, this.#pending].map(
        (sent) => sent && !sent.destroyed && new Promise((resolve) => sent.end('drain').on('close', resolve)),
      ),
    );
    return this.#announced;
  }
}

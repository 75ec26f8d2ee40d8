// The supervisor's connection to one workerd (worker/heartbeat.ts). Each heartbeat stays open until the next is answered:
// a SIGTERM to the whole process group closes workerd's listeners, and an open request is then the only way in.
import { type ClientRequest, type RequestOptions, request } from 'node:http';

export type HeartbeatResult = 'answered' | 'refused' | 'silent';

export class Heartbeat {
  readonly #target: RequestOptions;
  #open: ClientRequest | null = null;
  #pending: ClientRequest | null = null;
  #result: HeartbeatResult = 'silent';

  constructor(target: RequestOptions) {
    this.#target = target;
  }

  /** Returns what happened since the last call, and sends a heartbeat unless one is pending. */
  beat(): HeartbeatResult {
    const result = this.#result;
    this.#result = 'silent';
    // A full accept queue drops the attempt, and the kernel's own retries become ever rarer.
    if (this.#pending?.socket?.connecting) this.#pending.destroy();
    else if (this.#pending === null) void this.send();
    return result;
  }

  /** Resolves when it is answered or has failed. */
  send(): Promise<void> {
    const sent = request({ ...this.#target, method: 'POST', agent: false });
    this.#pending = sent;
    sent.flushHeaders();
    return new Promise((resolve) => {
      const settle = (result: HeartbeatResult) => {
        if (this.#pending !== sent) return;
        this.#pending = null;
        this.#result = result;
        resolve();
      };
      sent.on('error', ({ code }: NodeJS.ErrnoException) =>
        settle(code === 'ECONNREFUSED' ? 'refused' : 'silent'),
      );
      sent.on('response', (response) => {
        response.resume();
        this.#open?.end();
        this.#open = sent;
        settle('answered');
      });
    });
  }

  announceDrain(): void {
    for (const sent of [this.#open, this.#pending]) sent?.end('drain');
  }
}

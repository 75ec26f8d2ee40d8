// Prints the edge's events to the terminal as they happen: one line each with a clock time, on stderr.

import { definitionOf } from '../../../core/events/event.ts';
import { EventTail } from '../../../core/monitoring/status/event-tail.ts';
import { plain } from '../../../core/support/text/plain-text.ts';
import { clause } from '../../../core/support/text/sentences.ts';
import { within } from '../../../runtime/waiting.ts';
import type { ApiClient, Reply } from '../../../worker/api/client.ts';
import { type Control, clientOf } from '../../workerd/call-edge.ts';

/** A poll calls only the object that stores events, and wakes no other. */
const POLL_INTERVAL_MS = 2_000;
/** By then the health checks have run again, so problems from an earlier run may have been resolved. */
const OPEN_PROBLEMS_DELAY_MS = 5_000;
const PAGE = 200;

export interface EventPrinterOptions {
  readonly control: Control;
  readonly log: (line: string) => void;
  /** Says where to find the remedies. Printed once, after the first problem. */
  readonly hint: string;
  /** Called after a poll that has printed events. */
  readonly onNews?: () => void;
}

export class EventPrinter {
  readonly #options: EventPrinterOptions;
  readonly #api: ApiClient<Reply>;
  readonly #tail = new EventTail();
  #isPolling = false;
  #isHinted = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: EventPrinterOptions) {
    this.#options = options;
    this.#api = clientOf(options.control);
  }

  /**
   * Polls until `stop`. The timers do not keep it alive. Resolves when the first poll has set the starting
   * point, or is overdue.
   */
  async start(): Promise<void> {
    await within(this.poll(), POLL_INTERVAL_MS);
    this.#timer = setInterval(() => void this.poll(), POLL_INTERVAL_MS).unref();
    setTimeout(() => void this.printOpenProblems(Date.now()), OPEN_PROBLEMS_DELAY_MS).unref();
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** Prints the problems that began before this start and are still open. Never rejects. */
  async printOpenProblems(nowMs: number): Promise<void> {
    const status = await this.#api.status().catch(() => null);
    for (const { kind = '', what, todo, event } of status?.problems ?? []) {
      const remedy = definitionOf(kind).incident?.isTodoPrinted ? `. ${todo}` : '';
      if (event === null || !this.#tail.isRead(event)) this.#print(nowMs, clause(what) + remedy, true);
    }
  }

  /**
   * Prints new events. If the edge does not respond because workerd is restarting, the next poll tries again. Never
   * rejects.
   */
  async poll(): Promise<void> {
    if (this.#isPolling) return;
    this.#isPolling = true;
    const page = await this.#api.events({ limit: PAGE }).catch(() => null);
    this.#isPolling = false;
    if (page === null) return;
    const news = this.#tail.read(page.events);
    for (const { at, text, isProblem } of news) this.#print(at, text, isProblem);
    if (news.length > 0) this.#options.onNews?.();
  }

  #print(at: number, text: string, isProblem: boolean): void {
    const { log, hint } = this.#options;
    log(`${clockTime(at)} ${plain(text)}`);
    if (!isProblem || this.#isHinted) return;
    this.#isHinted = true;
    log(hint);
  }
}

/** Formats a time in this machine's time zone, such as "01:53:07". */
const clockTime = (epochMs: number): string => new Date(epochMs).toTimeString().slice(0, 8);

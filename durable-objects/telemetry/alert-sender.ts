// Sends alerts from the object that stores all events, so that each is sent once for all edges. It wakes by an alarm only while
// something is open, and a deployment without receivers costs nothing.

import {
  type Alert,
  AlertBook,
  type AlertState,
  type Delivery,
  newAlertState,
  type Receiver,
} from '../../core/alerts/alert-book.ts';
import { WEBHOOK_TIMEOUT_MS, webhookOf } from '../../core/alerts/webhook.ts';
import type { EventRecord, NewEvent, StoredEvent } from '../../core/events/event.ts';

export interface AlertSenderParts {
  readonly storage: DurableObjectStorage;
  /** Of the current configuration. */
  readonly receivers: () => Promise<readonly Receiver[]>;
  /** Signs what is sent; undefined: nothing is signed. */
  readonly secret?: string | undefined;
  readonly record: (event: NewEvent) => void;
}

/** So that what belongs together is told together. */
const GATHER_MS = 1_000;
/** Until the configuration is asked for again, where it could not be read. */
const ASK_AGAIN_MS = 10_000;

export class AlertSender {
  readonly #parts: AlertSenderParts;
  readonly #book: AlertBook;
  #wakesAt: number | null = null;

  constructor(parts: AlertSenderParts) {
    this.#parts = parts;
    const { sql } = parts.storage;
    sql.exec(
      'CREATE TABLE IF NOT EXISTS alerts (only_row INTEGER PRIMARY KEY CHECK (only_row = 1), state TEXT NOT NULL)',
    );
    const [row] = sql.exec<{ state: string }>('SELECT state FROM alerts').toArray();
    this.#book = new AlertBook(row ? (JSON.parse(row.state) as AlertState) : newAlertState());
  }

  take(events: readonly EventRecord[], nowMs: number, delivered: readonly Delivery[] = []): void {
    let isNews = false;
    for (const event of events) if (this.#book.take({ ...event, id: 0 } as StoredEvent)) isNews = true;
    for (const delivery of delivered) if (this.#book.skip(delivery)) isNews = true;
    if (isNews) this.#keep(nowMs + GATHER_MS);
  }

  /** When the alarm rings. Never rejects: the runtime gives up on alarms that do. */
  async run(): Promise<void> {
    this.#wakesAt = null;
    const book = this.#book;
    if (book.state.isOutdated) {
      try {
        book.know(await this.#parts.receivers());
      } catch (error) {
        console.warn(`Cannot read the alert webhooks: ${String(error)}`);
        this.#keep(Date.now() + ASK_AGAIN_MS);
        return;
      }
    }
    book.pass(Date.now());
    for (let due = book.due(Date.now()); due.length > 0; due = book.due(Date.now())) {
      await Promise.all(due.map(({ receiver, alert }) => this.#send(receiver, alert)));
    }
    this.#keep(Date.now());
  }

  async #send(receiver: Receiver, alert: Alert): Promise<void> {
    const refusal = await postAlert(receiver, alert, this.#parts.secret);
    if (refusal === null) {
      this.#book.sent(receiver, alert);
      return;
    }
    const at = Date.now();
    const outcome = this.#book.failed(receiver, alert, at);
    if (outcome === 'again') return;
    // The rest of its URL is often a secret.
    const subject = new URL(receiver.url).host;
    this.#parts.record({
      at,
      type: 'alert-failed',
      subject,
      detail: { reason: refusal, isGivenUp: outcome === 'given-up' },
    });
  }

  /** Writes the state down, and sets the alarm where there is something to come; not before `notBefore`. */
  #keep(notBefore: number): void {
    const { storage } = this.#parts;
    storage.sql.exec(
      'INSERT OR REPLACE INTO alerts (only_row, state) VALUES (1, ?)',
      JSON.stringify(this.#book.state),
    );
    const wakeAt = this.#book.wakeAt(notBefore);
    if (wakeAt === null) return;
    const at = Math.max(wakeAt, notBefore);
    if (this.#wakesAt !== null && this.#wakesAt <= at) return;
    this.#wakesAt = at;
    void storage.setAlarm(at);
  }
}

/** Returns why the delivery failed, or null. Never rejects. */
async function postAlert(
  receiver: Receiver,
  alert: Alert,
  secret: string | undefined,
): Promise<string | null> {
  try {
    const { textToSign, init } = webhookOf(receiver, alert, Date.now());
    const mac = secret ? await sign(textToSign, secret) : null;
    const response = await fetch(receiver.url, {
      ...init(mac),
      signal: AbortSignal.timeout(WEBHOOK_TIMEOUT_MS),
    });
    await response.body?.cancel();
    return response.ok ? null : `status ${response.status}`;
  } catch (error) {
    return error instanceof Error && error.name === 'TimeoutError'
      ? `no response within ${WEBHOOK_TIMEOUT_MS / 1_000} s`
      : 'connection failed';
  }
}

async function sign(text: string, secret: string): Promise<ArrayBuffer> {
  const encoder = new TextEncoder();
  const algorithm = { name: 'HMAC', hash: 'SHA-256' };
  const key = await crypto.subtle.importKey('raw', encoder.encode(secret), algorithm, false, ['sign']);
  return crypto.subtle.sign('HMAC', key, encoder.encode(text));
}

// Calls of the control plane from the command line. What is refused ends the command with the sentence of the refusal.

import { plain } from '../../core/text/plain-text.ts';
import { StartError } from '../support/start-error.ts';
import type { Connection } from './connection.ts';
import { eventsIn, type StreamEvent } from './event-stream.ts';

export interface ApiCall {
  readonly method?: string;
  readonly body?: string | Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
  /** Statuses that are an answer, besides 2xx. */
  readonly allowed?: readonly number[];
}

export interface ApiAnswer {
  readonly status: number;
  readonly text: string;
}

/** Longer than the slowest call, a purge. */
const TIMEOUT_MS = 30_000;

export class Api {
  readonly #connection: Connection;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  async json<T>(path: string, call: ApiCall = {}): Promise<T> {
    return JSON.parse((await this.text(path, call)).text) as T;
  }

  /** `path` is below the prefix: "/v1/status". */
  async text(path: string, { allowed = [], ...call }: ApiCall = {}): Promise<ApiAnswer> {
    const { status, ok, text } = await this.#orSilent(async () => {
      const response = await this.#fetch(path, call, AbortSignal.timeout(TIMEOUT_MS));
      return { status: response.status, ok: response.ok, text: await response.text() };
    });
    if (ok || allowed.includes(status)) return { status, text };
    throw new StartError(refusalOf(status, text));
  }

  /** The events of a stream, until its connection ends. */
  async *events(path: string, headers: ApiCall['headers'] = {}): AsyncGenerator<StreamEvent> {
    const response = await this.#orSilent(() => this.#fetch(path, { headers }, null));
    if (!response.ok) throw new StartError(refusalOf(response.status, await response.text()));
    try {
      yield* eventsIn(response);
    } catch {
      // A connection that breaks off is one that ends.
    }
  }

  #fetch(path: string, call: Omit<ApiCall, 'allowed'>, signal: AbortSignal | null): Promise<Response> {
    const { method = 'GET', body, headers = {} } = call;
    const { control, token } = this.#connection;
    return fetch(control + path, {
      method,
      // The token is for this address only.
      redirect: 'error',
      headers: { authorization: `Bearer ${token}`, ...headers },
      signal,
      ...(body === undefined ? {} : { body }),
    });
  }

  async #orSilent<T>(ask: () => Promise<T>): Promise<T> {
    try {
      return await ask();
    } catch (error) {
      const cause = (error as { readonly cause?: { readonly code?: string } }).cause?.code;
      const { control } = this.#connection;
      throw new StartError(`No edge answers at ${control}${cause ? ` (${cause})` : ''}: is it running?`);
    }
  }
}

function refusalOf(status: number, text: string): string {
  try {
    const { title, detail } = JSON.parse(text) as { readonly title?: string; readonly detail?: string };
    if (detail) return `${plain(title ?? `Status ${status}`)}: ${plain(detail)}`;
  } catch {
    // Something else answered in the place of the edge.
  }
  return `The edge answered ${status}: is the address right?`;
}

// A client that holds a copy of a namespace by means of a watch: it lists all pairs, follows what changes, and continues from
// its bookmark when the connection breaks.
import { eventsIn, type StreamEvent } from '../../../local/admin/event-stream.ts';
import { pause } from '../support/until.ts';

export interface MirrorTarget {
  /** Changes with every start of the product. */
  readonly url: string;
  readonly token: string;
}

export interface MirrorParts {
  readonly namespace: string;
  /** null while the product is down. */
  readonly target: () => MirrorTarget | null;
  /** A pair was written. */
  readonly heard?: (key: string, etag: string) => void;
}

const RETRY_MS = 50;

export class PairMirror {
  /** ETags by key. */
  readonly pairs = new Map<string, string>();
  /** How often the connection was opened, and how often everything had to be read. */
  connects = 0;
  listings = 0;
  readonly #parts: MirrorParts;
  readonly #leaving = new AbortController();
  #id = '';

  constructor(parts: MirrorParts) {
    this.#parts = parts;
  }

  /** Until `stop`. `ready` is called when the first connection stands. */
  async follow(ready: () => void = () => {}): Promise<void> {
    while (!this.#leaving.signal.aborted) {
      try {
        if (this.#id === '') await this.list();
        const response = await this.#get('watch=1', { 'Last-Event-ID': this.#id });
        this.connects += 1;
        ready();
        await this.#read(response);
      } catch {
        // The product is down, or this client stops.
      }
      await pause(RETRY_MS);
    }
  }

  stop(): void {
    this.#leaving.abort();
  }

  /** Reads everything. The first page's bookmark is older than all pages, so nothing that happens meanwhile is missed. */
  async list(): Promise<void> {
    this.listings += 1;
    this.pairs.clear();
    let id = '';
    for (let cursor: string | null = ''; cursor !== null; ) {
      const response = await this.#get(`limit=1000${cursor === '' ? '' : `&cursor=${cursor}`}`);
      id ||= response.headers.get('roundel-bookmark') ?? '';
      const page = (await response.json()) as {
        readonly keys: readonly { readonly key: string; readonly etag: string }[];
        readonly cursor: string | null;
      };
      for (const { key, etag } of page.keys) this.pairs.set(key, etag);
      cursor = page.cursor;
    }
    this.#id = id;
  }

  async #get(query: string, headers: Readonly<Record<string, string>> = {}): Promise<Response> {
    const target = this.#parts.target();
    if (target === null) throw new Error('The product is down');
    const response = await fetch(`${target.url}/_roundel/v1/kv/${this.#parts.namespace}?${query}`, {
      headers: { ...headers, Authorization: `Bearer ${target.token}` },
      signal: this.#leaving.signal,
    });
    if (!response.ok) throw new Error(`${response.status} ${await response.text()}`);
    return response;
  }

  async #read(response: Response): Promise<void> {
    for await (const event of eventsIn(response)) if (!this.#take(event)) return;
  }

  /** False if everything must be read again. */
  #take({ type, data: { key = '', etag = '' }, id }: StreamEvent): boolean {
    if (type === 'reset') {
      this.#id = '';
      return false;
    }
    if (type === 'gone') this.pairs.delete(key);
    if (type === 'put') {
      this.pairs.set(key, etag);
      this.#parts.heard?.(key, etag);
    }
    this.#id = id ?? this.#id;
    return true;
  }
}

// A client that mirrors a namespace through a watch: it lists all entries, follows the changes, and resumes from its
// bookmark when the connection breaks.
import type { KeyList } from '../../../core/control-plane/api/kv.ts';
import { eventsIn, type StreamEvent } from '../../../local/admin/key-value/event-stream.ts';
import { type ApiClient, type CallOptions, kvPath } from '../../../worker/api/client.ts';
import { pause } from '../support/until.ts';

export interface MirrorOptions {
  readonly namespace: string;
  /** null while the product is down. */
  readonly target: () => ApiClient | null;
  /** Called when an entry was written. */
  readonly onPut?: (key: string, etag: string) => void;
}

const RETRY_MS = 50;

export class NamespaceMirror {
  /** ETags by key. */
  readonly etags = new Map<string, string>();
  /** How often the connection was opened, and how often everything had to be read. */
  connects = 0;
  listings = 0;
  readonly #options: MirrorOptions;
  readonly #controller = new AbortController();
  #id = '';

  constructor(options: MirrorOptions) {
    this.#options = options;
  }

  /** Follows changes until `stop`. `ready` is called once a connection is established. */
  async follow(ready: () => void = () => {}): Promise<void> {
    while (!this.#controller.signal.aborted) {
      try {
        if (this.#id === '') await this.list();
        const response = await this.#get({ query: { watch: 1 }, headers: { 'Last-Event-ID': this.#id } });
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
    this.#controller.abort();
  }

  /** Reads everything. The first page's bookmark is older than all pages, so nothing that happens meanwhile is missed. */
  async list(): Promise<void> {
    this.listings += 1;
    this.etags.clear();
    let id = '';
    for (let cursor: string | null = ''; cursor !== null;) {
      const response = await this.#get({ query: { limit: 1_000, cursor: cursor || null } });
      id ||= response.headers.get('roundel-bookmark') ?? '';
      const page = (await response.json()) as KeyList;
      for (const { key, etag } of page.keys) this.etags.set(key, etag);
      cursor = page.cursor;
    }
    this.#id = id;
  }

  #get(call: CallOptions): Promise<Response> {
    const api = this.#options.target();
    if (api === null) throw new Error('The product is down');
    return api.request(kvPath(this.#options.namespace), { ...call, signal: this.#controller.signal });
  }

  async #read(response: Response): Promise<void> {
    for await (const event of eventsIn(response)) if (!this.#apply(event)) return;
  }

  /** Applies an event. Returns false if the namespace must be listed again. */
  #apply({ type, data: { key = '', etag = '' }, id }: StreamEvent): boolean {
    if (type === 'reset') {
      this.#id = '';
      return false;
    }
    if (type === 'gone') this.etags.delete(key);
    if (type === 'put') {
      this.etags.set(key, etag);
      this.#options.onPut?.(key, etag);
    }
    this.#id = id ?? this.#id;
    return true;
  }
}

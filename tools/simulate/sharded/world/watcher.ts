// A client that keeps a copy of the namespace by a watch, as the manual describes: it lists after each reset, and
// continues from its last id when the stream ends.
import { decodeBookmark } from '../../../../core/replication/client/bookmark.ts';
import { KvStore } from '../../../../worker/kv/store/kv-store.ts';
import type { Operation } from '../checks/history.ts';
import { Client, failureOf, NAMESPACE, type Scene } from './client.ts';
import { EDGES } from './edges.ts';

export class Watcher {
  /** Etags by key; null while it has to list. */
  view: Map<string, string> | null = null;
  readonly #scene: Scene;
  readonly #client: Client;
  /** By key: the last event since the last reset. */
  readonly #last = new Map<string, Operation>();
  #id: string | null = null;
  #taking: Promise<void> = Promise.resolve();

  constructor(scene: Scene) {
    this.#scene = scene;
    this.#client = new Client('watcher', scene);
  }

  /** Never ends. */
  async watch(): Promise<never> {
    const { platform, edges } = this.#scene;
    const decoder = new TextDecoder();
    const write = (bytes: Uint8Array): Promise<void> =>
      new Promise((resolve) => {
        const edge = platform.current;
        platform.after(platform.outside, 0.1, () => {
          this.#taking = this.#take(decoder.decode(bytes)).then(
            () => void platform.after(edge, 0.1, resolve),
            (error) => platform.fail(error),
          );
        });
      });
    const writer = { write, close: async () => {} } as unknown as WritableStreamDefaultWriter<Uint8Array>;
    for (;;) {
      const known = this.#id === null ? null : decodeBookmark(this.#id);
      if (known === null) this.#reset();
      await edges
        .serve(platform.chance.below(EDGES), async (caller) => {
          const since = known?.type === 'bookmark' ? known.bookmark : null;
          const watch = await new KvStore(caller, NAMESPACE).watch(
            '',
            since,
            new AbortController().signal,
            {},
          );
          await watch.streamTo(writer);
        })
        .catch(failureOf);
      await platform.sleep(platform.chance.between(100, 1_000));
      await this.#taking;
    }
  }

  #reset(): void {
    this.view = null;
    this.#last.clear();
  }

  async #take(text: string): Promise<void> {
    const { platform, history } = this.#scene;
    platform.print(() => `>  watcher receives ${JSON.stringify(text)}`);
    for (const [, type, data = ''] of text.matchAll(/^event: (.*)\ndata: (.*)$/gm)) {
      if (type === 'reset') {
        platform.count('watch reset');
        this.#reset();
        continue;
      }
      const change = JSON.parse(data) as { readonly key: string; readonly etag?: string };
      const [key, etag] = [change.key, change.etag?.slice(1, -1)];
      const [before, seen] = [this.#last.get(key), etag === undefined ? null : { etag }];
      const steps = [{ type: 'get', key, seen }] as const;
      const event: Operation = {
        kind: 'watch',
        by: 'watcher',
        steps,
        from: 0,
        until: platform.now,
        after: before ? [before] : [],
      };
      history.push(event);
      this.#last.set(key, event);
      if (etag === undefined) this.view?.delete(key);
      else this.view?.set(key, etag);
    }
    this.#id = /^id: (.*)$/m.exec(text)?.[1] ?? this.#id;
    while (this.view === null) {
      this.view = await this.#client.list();
      if (this.view === null) await platform.sleep(300);
    }
  }
}

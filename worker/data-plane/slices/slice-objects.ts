// Where the slices of large responses are kept: an R2 bucket or, self-hosted, a folder behind workerd's disk service.
// Both stream objects and ranges of them, and replace an object atomically. Either may lose or damage any.
import type { ByteRange } from '../../../core/http/caching/ranges.ts';
import { discard } from '../../../runtime/discard.ts';
import type { Background } from '../../../runtime/waiting.ts';
import { type SliceStoreEnv, sliceBindingsOf } from '../../isolate/slice-bindings.ts';

export interface SliceObject {
  /** Of the whole object. */
  readonly size: number;
  readonly body: ReadableStream<Uint8Array>;
  /** Only in objects that 0.3.0 put into a bucket. */
  readonly crc32?: string | undefined;
}

/** All reject if the store is down, and `put` also if it is full. */
export interface SliceObjects {
  get(name: string, range: ByteRange): Promise<SliceObject | null>;
  put(name: string, size: number, body: ReadableStream<Uint8Array>): Promise<void>;
  /** The names of a generation's objects. A bucket returns only the first 1,000. */
  list(generation: string): Promise<string[]>;
}

/** Returns null without a binding. */
export function sliceObjectsOf(env: SliceStoreEnv, background: Background): SliceObjects | null {
  const bound = sliceBindingsOf(env);
  if (bound === null) return null;
  return 'bucket' in bound ? inBucket(bound.bucket) : inFolder(bound.folder, bound.keeper, background);
}

function inBucket(bucket: R2Bucket): SliceObjects {
  return {
    async get(name, { first, last }) {
      const object = await bucket.get(name, { range: { offset: first, length: last + 1 - first } });
      return object && { size: object.size, body: object.body, crc32: object.customMetadata?.crc32 };
    },
    put: async (name, _, body) => void (await bucket.put(name, body)),
    list: async (generation) =>
      (await bucket.list({ prefix: `${generation}/` })).objects.map(({ key }) => key),
  };
}

function inFolder(folder: Fetcher, keeper: Fetcher, background: Background): SliceObjects {
  const tell = (action: 'admit' | 'use', name: string, size: number) =>
    keeper.fetch(`http://keeper/${action}/${name}?size=${size}`, { method: 'POST' });
  /** A lost report only makes a slice look older than it is. */
  const reportUse = (name: string, size: number) =>
    background.waitUntil(tell('use', name, size).catch(() => {}));
  return {
    async get(name, { first, last }) {
      const range = { range: `bytes=${first}-${last}` };
      const { ok, headers, body } = await folder.fetch(`http://slices/${name}`, { headers: range });
      if (!ok || body === null) {
        discard(body);
        return null;
      }
      const size = Number(headers.get('content-range')?.split('/')[1] ?? headers.get('content-length'));
      reportUse(name, size);
      return { size, body };
    },
    async put(name, size, body) {
      const room = await tell('admit', name, size);
      if (!room.ok) throw new Error(await room.text());
      const { ok, status } = await folder.fetch(`http://slices/${name}`, { method: 'PUT', body });
      if (!ok) throw new Error(`the folder of slices responded with ${status}`);
      // Other writes may have evicted it before its file existed.
      reportUse(name, size);
    },
    async list(generation) {
      const response = await folder.fetch(`http://slices/${generation}`);
      if (!response.ok) discard(response.body);
      const files = response.ok ? await response.json<{ name: string }[]>() : [];
      return files.map(({ name }) => `${generation}/${name}`);
    },
  };
}

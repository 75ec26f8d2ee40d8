// Converts between the SQL columns of a stored response or key-value entry (the view `rows`) and the replication core's
// `Row`. Larger bodies are read lazily: a URL may have many variants, and only one of them is served.
import type { Body, RowAddress } from '../../core/replication/state/commands.ts';
import type { Row, RowHead } from '../../core/replication/state/store.ts';

/** Inline bodies up to this size are read with their row, larger ones by a separate statement if needed. */
export const EAGER_BODY_BYTES = 32 * 1024;

export const HEAD_COLUMNS =
  'key, variant, view, op, item, bornView, bornOp, writtenAt, expireAt, bytes, tags';

export const ROW_COLUMNS = `${HEAD_COLUMNS}, hashes, bodyBytes, meta,
  CASE WHEN bodyBytes <= ${EAGER_BODY_BYTES} THEN body END AS body`;

export type HeadColumns = {
  key: string;
  variant: string;
  view: number;
  op: number;
  item: number;
  bornView: number;
  bornOp: number;
  writtenAt: number;
  expireAt: number | null;
  bytes: number;
  /** JSON; null if there are none. */
  tags: string | null;
};

export type RowColumns = HeadColumns & {
  /** JSON; null if the body is inline. */
  hashes: string | null;
  bodyBytes: number;
  meta: string;
  body: ArrayBuffer | null;
};

const NO_TAGS: readonly string[] = [];

/**
 * Comes last among the tags of a held entry. A column of its own would lie behind the values in storages that version
 * 0.1.0 created. No tag has a comma.
 */
const HELD = ',held';

/** SQL that is true for a held entry. */
export const IS_HELD = `coalesce(tags LIKE '%"${HELD}"]', 0)`;

type Marked = Pick<RowHead, 'tags' | 'isHeld' | 'carried'>;

/**
 * The value of the column `tags`. What an entry keeps from before a handover (`carried`) follows its own tags, in the
 * same way.
 */
export function tagsText({ tags: own, isHeld, carried }: Marked): string | null {
  const tags =
    carried === undefined ? own : [...own, `,${carried.source},${carried.generation},${carried.etag}`];
  if (isHeld) return JSON.stringify([...tags, HELD]);
  return tags.length === 0 ? null : JSON.stringify(tags);
}

export function tagsIn(text: string | null): Marked {
  if (text === null) return { tags: NO_TAGS };
  const tags: readonly string[] = JSON.parse(text);
  return tags.at(-1) === HELD ? { ...carriedIn(tags.slice(0, -1)), isHeld: true } : carriedIn(tags);
}

function carriedIn(tags: readonly string[]): Marked {
  const last = tags.at(-1);
  // The purge marks of responses begin with a comma too, and then a letter.
  if (last === undefined || !/^,\d/.test(last)) return { tags };
  const [, source, generation, etag = ''] = last.split(',');
  return {
    tags: tags.slice(0, -1),
    carried: { etag, generation: Number(generation), source: Number(source) },
  };
}

export function headOf(columns: HeadColumns): RowHead {
  const { key, variant, view, op, item, bornView, bornOp, writtenAt, expireAt, bytes, tags } = columns;
  return {
    key,
    variant,
    viewstamp: { view, op },
    item,
    born: { view: bornView, op: bornOp },
    writtenAt,
    expireAt,
    ...tagsIn(tags),
    bytes,
  };
}

/**
 * `readBody` is called at most once, and only for a body that was not read with its row. Code that uses `bytes` must do
 * so synchronously after it got the row, before anything can be written.
 */
export function rowOf(columns: RowColumns, readBody: (address: RowAddress) => ArrayBuffer): Row {
  return { ...headOf(columns), value: { meta: columns.meta, body: bodyOf(columns, readBody) } };
}

export function bodyOf(
  {
    key,
    variant,
    hashes,
    bodyBytes,
    body,
  }: Pick<RowColumns, 'key' | 'variant' | 'hashes' | 'bodyBytes' | 'body'>,
  readBody: (address: RowAddress) => ArrayBuffer,
): Body {
  if (hashes !== null) return { type: 'chunks', hashes: JSON.parse(hashes), bytes: bodyBytes };
  if (body !== null) return { type: 'inline', bytes: new Uint8Array(body) };
  if (bodyBytes === 0) return { type: 'inline', bytes: new Uint8Array() };
  return new DeferredBody(bodyBytes, () => readBody({ key, variant }));
}

/** An inline body that is read when `bytes` is first used. It belongs to one read of its row: no cache keeps it. */
export class DeferredBody {
  readonly type = 'inline';
  declare readonly bytes: Uint8Array;
  readonly #length: number;
  readonly #read: () => ArrayBuffer;
  #bytes: Uint8Array | null = null;

  /** An own property, so that a clone has the bytes. */
  static readonly #BYTES = {
    enumerable: true,
    get(this: DeferredBody): Uint8Array {
      this.#bytes ??= new Uint8Array(this.#read());
      return this.#bytes;
    },
  };

  constructor(length: number, read: () => ArrayBuffer) {
    this.#length = length;
    this.#read = read;
    Object.defineProperty(this, 'bytes', DeferredBody.#BYTES);
  }

  /** The body's length, without reading it. */
  get length(): number {
    return this.#length;
  }
}

// Describes a stored body by the hashes of its chunks, as in a shard's row. It is content-addressed, so it never
// changes.

export interface ChunkedBody {
  readonly type: 'chunks';
  /** SHA-256 in hex. */
  readonly hashes: readonly string[];
  readonly bytes: number;
}

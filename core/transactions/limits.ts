// The limits of a transaction and of a read of one moment. They are the same on one shard and on several.

const MIB = 1_048_576;

export const KEYS_MAX = 10_000;
/** Of all keys and values. */
export const BYTES_MAX = 32 * MIB;
/** Of keys and of the values that are too small for chunks. Shards keep these in memory until the transaction ends. */
export const INLINE_TOTAL_MAX = 8 * MIB;

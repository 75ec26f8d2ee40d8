// The default of `cache.slicesBytesMax`. The self-hosted main process needs it without loading the schema.

export const DEFAULT_SLICES_BYTES_MAX = 10 * 1024 ** 3;

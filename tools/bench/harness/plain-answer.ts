// The answer of every contender: 1 KiB, the same as the origin's.

export const BODY_BYTES = 1_024;

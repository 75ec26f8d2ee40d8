// Decodes the metadata of stored responses (status, headers, freshness) as shards send it. Recently seen metadata
// yields the same object again, which saves the decoding, and lets hit-headers.ts find the headers built for it.

import { decodeStored, type StoredResponse } from '../../../../core/cache/stored-response.ts';
import { TwoGenerationLru } from '../../../../runtime/two-generation-lru.ts';

/** About 2 MiB in all. */
const recent = new TwoGenerationLru<StoredResponse>(512, 2_048);

/** Returns null if the text cannot be decoded, as when an older or newer release wrote it. */
export function readStored(meta: string): StoredResponse | null {
  const known = recent.get(meta);
  if (known !== undefined) return known;
  try {
    const stored = decodeStored(meta);
    recent.set(meta, stored);
    return stored;
  } catch {
    return null;
  }
}

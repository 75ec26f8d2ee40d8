// Decodes stored responses as shards send them. Recently seen metadata yields the same object again, which saves the
// decoding, and lets hit-headers.ts find the headers built for it.

import { decodeStored, type StoredResponse } from '../../../core/cache/stored-response.ts';
import { TwoGenerationLru } from '../../../runtime/two-generation-lru.ts';

/** About 2 MiB in all. */
const recent = new TwoGenerationLru<StoredResponse>(512, 2_048);

/** null if other code, older or newer, wrote the text. */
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

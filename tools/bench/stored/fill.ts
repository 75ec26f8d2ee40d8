// Fills a product's cache.

import type { EdgeProcess } from '../harness/edge-process.ts';
import { FILLERS, inBatches } from '../harness/kv-load.ts';
import { hits } from '../harness/sample-site.ts';

/** Requests `count` URLs as a cache warmer, so that they are not taken for a crawl. */
export function fillCache(edge: EdgeProcess, count: number): Promise<void> {
  const request = async ([n]: number[]) => {
    const response = await fetch(`${hits(edge, count).url}${n}`, { headers: { 'roundel-warm': '1' } });
    await response.arrayBuffer();
    if (!response.ok) throw new Error(`Cannot fill the cache: ${response.url} returned ${response.status}`);
  };
  return inBatches(count, FILLERS, request, 1);
}

// Runs a trace through the product's cache behind its admission policy, to show how many hits crawl detection costs.
// No time passes, so no quiet minute ever ends a suspicion: that is the worst case.
import { AdmissionPolicy } from '../../../core/cache/admission/admission.ts';
import { CrawlDetector } from '../../../core/cache/admission/crawl-detector.ts';
import { urlHashOf } from '../../../core/cache/admission/missed-urls.ts';
import { RoundelPolicy } from '../../../core/cache/eviction/roundel-policy.ts';
import { SizedCache } from '../../../core/cache/eviction/sized-cache.ts';
import { type Misses, missesOf } from '../harness/eviction/simulate.ts';
import type { Trace } from '../harness/eviction/trace.ts';

const UNOBSERVED = { save() {}, started() {}, ended() {} };

export function simulateWithCrawlDetection(trace: Trace, bytesMax: number, crawlThreshold: number): Misses {
  const cache = new SizedCache<true>(bytesMax, new RoundelPolicy());
  const admission = new AdmissionPolicy(new CrawlDetector(UNOBSERVED, null), { read: () => [], append() {} });
  return missesOf(trace, (key, size, i) => {
    if (cache.get(key) !== undefined) {
      admission.recordRead(urlHashOf(key));
      return 'hit';
    }
    const miss = { key, requester: `${i}`, storesFromSecond: false, crawlThreshold, isRefill: () => false };
    if (admission.admit(miss, 0) !== 'crawl') cache.set(key, true, size);
    return 'miss';
  });
}

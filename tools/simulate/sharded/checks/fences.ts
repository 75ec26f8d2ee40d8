// Checks invariant I14 across groups: the fencing tokens of a key grow in real time, and an entry keeps its token as
// long as its etag.
import { must } from '../../engine/violation.ts';
import { isWrite, type Operation } from './history.ts';

export function checkFences(operations: readonly Operation[]): void {
  const writes = operations.flatMap(({ steps, from, until }) =>
    steps.filter(isWrite).flatMap(({ key, type, result }) => {
      if (result?.etag === undefined || until === null) return [];
      must(
        result.fence !== undefined,
        'I14',
        () => `the write of ${key} with the etag ${result.etag} has no fence`,
      );
      return [{ key, etag: result.etag, fence: result.fence, isGrant: type !== 'touch', from, until }];
    }),
  );
  for (const a of writes) {
    for (const b of writes) {
      if (a === b || a.key !== b.key) continue;
      const sentence = (): string =>
        `${a.key} had the fence ${a.fence} (${a.etag}), then ${b.fence} (${b.etag})`;
      if (a.isGrant && b.isGrant) must(a.etag !== b.etag, 'I14', sentence);
      if (a.etag === b.etag) must(a.fence === b.fence, 'I14', sentence);
      else if (b.isGrant && a.until < b.from) must(a.fence < b.fence, 'I14', sentence);
    }
  }
}

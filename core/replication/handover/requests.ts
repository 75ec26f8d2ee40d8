// Handles the requests that the resize driver sends to a primary while it migrates data between shards (a handover):
// pages to copy, chunks of large values, and import progress. No majority is consulted: what is applied is committed,
// so a deposed primary only returns less, and the targets check the position of every page.
import { INTAKE } from '../apply/apply-handover.ts';
import { throttleWrites } from '../primary/write-throttle.ts';
import { markChunksInUse } from '../state/body-chunks.ts';
import type { ClientReply, HandoverRequest } from '../state/client-requests.ts';
import type { PrimaryState } from '../state/primary-state.ts';
import { readRecords } from '../state/records.ts';
import { hasLostQuorum, isMajorityLost, isNormal } from '../state/replica-predicates.ts';
import type { Step } from '../state/step.ts';
import { handoverPage } from './feed-page.ts';

export function handleHandoverRequest(
  step: Step,
  primary: PrimaryState,
  request: Exclude<HandoverRequest, { type: 'freeze' | 'conclude' }>,
): ClientReply {
  const { state, store, nowMs } = step;
  if (isMajorityLost(state)) return { type: 'not-ready', reason: 'majority-lost' };
  if (!isNormal(state) || hasLostQuorum(state, primary, nowMs))
    return { type: 'not-ready', reason: 'recovering' };
  switch (request.type) {
    case 'intakes':
      return { type: 'intakes', intakes: Object.fromEntries(readRecords(step, INTAKE)) };
    case 'chunk':
      return { type: 'chunk', bytes: store.chunk(request.hash) ?? null };
    case 'feed': {
      const fed = handoverPage(step, request.cursor);
      if (fed === null) return { type: 'not-ready', reason: 'behind' };
      const { paceMs, ...reply } = fed;
      throttleWrites(step, primary, Math.max(paceMs, request.paceMs));
      for (const { value } of fed.page.pairs)
        if (value.body.type === 'chunks') markChunksInUse(step, value.body.hashes);
      return reply;
    }
  }
}

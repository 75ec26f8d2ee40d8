// Which messages count toward a majority.
import type { MessageBody } from '../../../core/replication/state/messages.ts';

const VOTES: ReadonlySet<MessageBody['type']> = new Set([
  'prepareOk',
  // The question also carries the vote of the member that asks.
  'confirm',
  'confirmOk',
  'joinView',
]);

export function isVote(body: MessageBody): boolean {
  return VOTES.has(body.type);
}

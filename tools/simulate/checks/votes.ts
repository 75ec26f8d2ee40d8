// Which messages count toward a majority.
import type { MessageBody } from '../../../core/replication/state/messages.ts';

const VOTES: ReadonlySet<MessageBody['type']> = new Set([
  'prepareOk',
  // The request also carries the vote of the replica that sends it.
  'confirm',
  'confirmOk',
  'joinView',
]);

export function isVote(body: MessageBody): boolean {
  return VOTES.has(body.type);
}

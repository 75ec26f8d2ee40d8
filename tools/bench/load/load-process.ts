// The load generator's process: it receives each round as a message and replies with the result.
import { type ClosedOrder, closedRound } from './closed-round.ts';
import { type OpenOrder, openRound } from './open-round.ts';

process.on('message', (order: ClosedOrder | OpenOrder) => {
  const result = 'perSecond' in order ? openRound(order) : closedRound(order);
  void result.then((reply) => process.send?.(reply));
});
process.on('disconnect', () => process.exit());

// The load generator's process: it receives each round as a message and replies with the result.
import { type ClosedRoundOptions, closedRound } from './closed-round.ts';
import { type OpenRoundOptions, openRound } from './open-round.ts';
import { type SurgeOptions, surgeRound } from './surge-round.ts';

process.on('message', (options: ClosedRoundOptions | OpenRoundOptions | SurgeOptions) => {
  const result =
    'surge' in options
      ? surgeRound(options)
      : 'perSecond' in options
        ? openRound(options)
        : closedRound(options);
  void result.then((reply) => process.send?.(reply));
});
process.on('disconnect', () => process.exit());

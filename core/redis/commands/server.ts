// Commands that need no key, and are still allowed in a transaction.
import { type Command, type Commands, MANY } from './command.ts';
import type { Keyspace } from './keyspace.ts';
import { OK, type Reply } from './reply.ts';

const withoutKeys = (
  argumentsMin: number,
  argumentsMax: number,
  run: (args: readonly string[], space: Keyspace) => Reply,
): Command => ({
  argumentsMin,
  argumentsMax,
  keysOf: () => [],
  run: (space, args) => run(args, space),
});

export const SERVER_COMMANDS: Commands = {
  PING: withoutKeys(0, 1, ([message]) => message ?? { status: 'PONG' }),
  ECHO: withoutKeys(1, 1, ([message = '']) => message),
  TIME: withoutKeys(0, 0, (_, space) => {
    const timeUs = space.timeUs();
    return [String(Math.floor(timeUs / 1_000_000)), String(timeUs % 1_000_000)];
  }),
  /** Within a transaction, which ends the watch in any case. */
  UNWATCH: withoutKeys(0, 0, () => OK),
  COMMAND: withoutKeys(0, MANY, () => []),
};

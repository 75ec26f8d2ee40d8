// Commands that need no key, and may stand in a transaction all the same.
import { type Command, type Commands, MANY } from './command.ts';
import { OK, type Reply } from './reply.ts';

const withoutKeys = (
  argumentsMin: number,
  argumentsMax: number,
  run: (args: readonly string[], nowMs: number) => Reply,
): Command => ({
  argumentsMin,
  argumentsMax,
  keysOf: () => [],
  run: (space, args) => run(args, space.nowMs),
});

export const SERVER_COMMANDS: Commands = {
  PING: withoutKeys(0, 1, ([message]) => message ?? { status: 'PONG' }),
  ECHO: withoutKeys(1, 1, ([message = '']) => message),
  TIME: withoutKeys(0, 0, (_, nowMs) => [
    String(Math.floor(nowMs / 1_000)),
    String(Math.floor((nowMs % 1_000) * 1_000)),
  ]),
  /** Within a transaction, which ends the watch in any case. */
  UNWATCH: withoutKeys(0, 0, () => OK),
  COMMAND: withoutKeys(0, MANY, () => []),
};

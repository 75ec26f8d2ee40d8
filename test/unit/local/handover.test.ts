// The old supervisor's side of a restart, for orders of messages that test/e2e/restart.test.ts meets only by chance.
import { EventEmitter } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { offerHandover } from '../../../local/start/handover.ts';
import type { Message } from '../../../local/start/handover-messages.ts';
import type { Supervisor } from '../../../local/supervision/supervisor.ts';
import type { ServedEdge } from '../../../local/workerd/serve-edge.ts';

it("resumes when its successor has failed, but not on late news of its predecessor's exit", async () => {
  const sent: Message[] = [];
  const link = Object.assign(new EventEmitter(), { send: (message: Message) => sent.push(message) });
  offerHandover(link, {} as ServedEdge, { resume: async () => {} } as Supervisor, () => {});
  const repliesTo = async (message: Message) => {
    link.emit('message', message);
    await setImmediate();
    return sent.splice(0);
  };
  expect(await repliesTo({ type: 'gone' })).toEqual([]);
  expect(await repliesTo({ type: 'failed' })).toEqual([{ type: 'resumed' }]);
});

// Which events the supervisor repeats, and which process records them.
import { expect, it } from 'vitest';
import { EventPoster } from '../../../local/supervision/event-poster.ts';
import type { Control } from '../../../local/workerd/call-edge.ts';
import { waitUntil } from '../../support/wait-until.ts';

it('keeps events in order, and dates them by the corrected clock, after it was set back', async () => {
  let nowMs = 7_200_000;
  let sent: { type: string; at: number }[] = [];
  const control: Control = async (_path, { body = '' } = {}) => {
    sent = JSON.parse(body).events;
    return { status: 503, body: '' };
  };
  const pauses: (() => void)[] = [];
  const pause = () => new Promise<void>((resolve) => pauses.push(resolve));
  const poster = new EventPoster({ control, processes: [{ ownSocket: null }] }, pause, () => nowMs);
  poster.post('disk-full', 'state');
  nowMs = 1_000;
  poster.post('disk-recovered', 'state');
  (await waitUntil(() => pauses.shift()))();
  await waitUntil(() => sent.length === 2);
  expect(sent).toMatchObject([
    { type: 'disk-full', at: 1_000 },
    { type: 'disk-recovered', at: 1_001 },
  ]);
});

it('retries until stored, repeats a full disk, and changes the process only if it is gone', async () => {
  const recorded: string[] = [];
  const statuses = [503, null, 204, 204, 204];
  const control: Control = async (_path, { socketPath, body = '' } = {}) => {
    const { events, memoryOnly } = JSON.parse(body) as { events: { type: string }[]; memoryOnly: boolean };
    // A hung process must not hold up the delivery.
    if (memoryOnly) return new Promise(() => {});
    recorded.push(`${socketPath} ${events.map(({ type }) => type)}`);
    const status = statuses.shift();
    if (!status) throw new Error('ECONNREFUSED');
    return { status, body: '' };
  };
  const pauses: (() => void)[] = [];
  const pause = () => new Promise<void>((resolve) => pauses.push(resolve));
  const rounds = async (count: number) => {
    for (let i = 0; i < count; i++) (await waitUntil(() => pauses.shift()))();
  };
  const poster = new EventPoster({ control, processes: [{ ownSocket: 'a' }, { ownSocket: 'b' }] }, pause);
  poster.post('process-hung', 'process-0');
  poster.post('disk-full', 'state');
  await rounds(3);
  await waitUntil(() => recorded.length === 4);
  poster.post('disk-recovered', 'state');
  await rounds(2);
  expect(recorded).toEqual([
    'b process-hung',
    'b process-hung,disk-full',
    'a process-hung,disk-full',
    'a disk-full',
    'a disk-recovered',
  ]);
});

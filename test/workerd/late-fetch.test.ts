// A shared fetch that a reader takes for lost, although its request has only stalled.
import { expect, it } from 'vitest';
import type { SharedBody } from '../../core/cache/coalescing/shared-body.ts';
import { MemoryBudget } from '../../core/support/limits/memory-budget.ts';
import { Waits } from '../../runtime/waits.ts';
import { type BodyEnd, BodySource } from '../../worker/data-plane/streaming/body-source.ts';
import type { Recipient } from '../../worker/data-plane/streaming/recipient.ts';
import { relayBody } from '../../worker/data-plane/streaming/relay-body.ts';
import { takeOver } from '../../worker/data-plane/streaming/take-over.ts';
import { waitUntil } from '../support/wait-until.ts';

function origin() {
  const { readable, writable } = new IdentityTransformStream();
  const writer = writable.getWriter();
  return {
    options: { body: readable, lengthBytes: null, first: null, idleMs: null },
    send: (text: string) => writer.write(new TextEncoder().encode(text)),
    end: () => writer.close(),
  };
}

it('stores nothing and adds nothing, and its own client gets the rest from the new fetch', async () => {
  const [late, again] = [origin(), origin()];
  const now = () => 0;
  const work: Promise<unknown>[] = [];
  const client: Recipient = {
    executionCtx: { waitUntil: (promise: Promise<unknown>) => void work.push(promise) } as ExecutionContext,
    signal: new AbortController().signal,
    idleMs: 600_000,
    watchClose: () => () => {},
    onPaused() {},
    onTruncated() {},
    resume: async () => null,
    waits: new Waits(Date.now),
    refetch: async () => ({ source: new BodySource(again.options), done() {} }),
  };
  const shared = Promise.withResolvers<SharedBody>();
  const ended = Promise.withResolvers<BodyEnd>();
  const keep = {
    bytesMax: 1_000,
    memory: new MemoryBudget(now).open(),
    hasMemory: true,
    endsWithReaders: false,
    share: (body: SharedBody | Uint8Array) => shared.resolve(body as SharedBody),
    onProgress() {},
    onCopyDropped() {},
  };
  const onEnd = (end: BodyEnd) => void ended.resolve(end);
  const received = new Response(relayBody({ ...late.options, keep, now, onEnd }, client)).text();
  const body = await shared.promise;
  await late.send('start ');
  await waitUntil(() => body.receivedBytes > 0);

  takeOver(body, client, now);
  late.send('late').catch(() => {});
  expect((await ended.promise).type).toBe('cut');
  await again.send('start rest');
  await again.end();
  expect(await received).toBe('start rest');
  await Promise.all(work);
});

// A stored body that ends early is the cache's fault, and must not be charged to a backend.
import { expect, it } from 'vitest';
import type { BodyLoans } from '../../core/cache/memory/body-loans.ts';
import { type BackendTens, countTruncated } from '../../durable-objects/telemetry/backend-tens.ts';
import { storedBody } from '../../worker/data-plane/cache/serving/stored-body.ts';
import type { Recipient } from '../../worker/data-plane/streaming/recipient.ts';

it.each([
  ['is whole', 1_000, 0, []],
  ['ends before the range', 100, 500, ['cache-aborted']],
  ['ends within the range', 700, 500, ['cache-aborted']],
])('reports a stored body that %s', async (_, sentBytes, first, expected) => {
  const causes: string[] = [];
  const work: Promise<unknown>[] = [];
  const client = {
    executionCtx: { waitUntil: (promise: Promise<unknown>) => void work.push(promise) },
    signal: new AbortController().signal,
    idleMs: 600_000,
    watchClose: () => () => {},
    onPaused() {},
    onTruncated: (cause: string) => void causes.push(cause),
  } as unknown as Recipient;
  const held = { body: new Response(new Uint8Array(sentBytes)).body, bodyBytes: 1_000, span: null };
  const needed = { type: 'range', range: { first, last: 999 } } as Parameters<typeof storedBody>[0];
  await new Response(storedBody(needed, held, client, {} as BodyLoans)).arrayBuffer().catch(() => null);
  await Promise.all(work);
  expect(causes).toEqual(expected);
});

it("charges only the origin's truncations to its backend", () => {
  const ten: BackendTens = new Map();
  const counted = { second: 0, route: 'all', pool: 'web', backend: 'a' };
  countTruncated(ten, { ...counted, code: 'cache-aborted', count: 1 });
  countTruncated(ten, { ...counted, code: 'origin-silent', count: 2 });
  expect([...ten.values()]).toMatchObject([{ backend: 'a', failed: 2 }]);
});

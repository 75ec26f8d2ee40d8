// Cached responses in a shard: lookups, leases, variants, large bodies.

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { decodeStored, encodeStored } from '../../core/cache/stored-response.ts';
import { decideStorable } from '../../core/cache/storing/storable.ts';
import type { Fields } from '../../core/http/fields.ts';
import type { FillToken } from '../../core/replication/state/commands.ts';
import type { Lease } from '../../durable-objects/interfaces/shard-replica.ts';
import { RunningReplica } from '../../durable-objects/shard-replica/replication/run-effects.ts';
import type { CacheHit } from '../../worker/data-plane/cache/cache-result.ts';
import { freeCopiedBody } from '../../worker/data-plane/cache/serving/stored-body.ts';
import type { Lookup } from '../../worker/shards/cache-client.ts';
import { INLINE_BODY_BYTES, type UnstagedCommand } from '../../worker/shards/staging.ts';
import { DEFAULT_CACHE_POLICY } from '../support/cache/default-cache-policy.ts';
import { clearFaults, setFault } from '../support/faults/fault-table.ts';
import {
  address,
  backupsOf,
  bytesOf,
  client,
  fill,
  groupOf,
  HEADER,
  lookUp,
  map,
  newRequestId,
  pattern,
  primaryOf,
  purge,
  replicaId,
  replicaRpc,
  statusOf,
  text,
  tokenOf,
  UTF8,
  urlKeyIn,
  useShards,
  write,
} from './use-shards.ts';

useShards();

describe('cached responses', () => {
  it('a lookup finds the response that fits its request, and a stale one for revalidation', async () => {
    const key = urlKeyIn(0, 1);
    const missed = await lookUp(key);
    expect(missed).toMatchObject({ decision: { type: 'miss', forward: 'uri-miss' }, meta: null, body: null });
    const token = tokenOf(missed);
    expect(await write(key, fill(key, token, 'hello'))).toEqual({ type: 'filled' });

    const hit = await lookUp(key);
    expect(hit).toMatchObject({ decision: { type: 'hit' }, bodyBytes: 5, lease: null });
    expect(text(await bytesOf(hit.body))).toBe('hello');
    const head = await lookUp(key, { method: 'HEAD' });
    expect(head).toMatchObject({ decision: { type: 'hit' }, bodyBytes: 5, body: null });
    const forced = await lookUp(key, { fields: [['cache-control', 'no-cache']] });
    expect(forced.decision.type).not.toBe('hit');
    expect(forced.lease).not.toBeNull();
  });

  it('a body that is read from SQL for one lookup is unshared, and arrives whole although it is freed', async () => {
    const store = async (name: string, bytes: number) => {
      const key = urlKeyIn(1, 0, name);
      await write(key, fill(key, tokenOf(await lookUp(key)), pattern(bytes)));
      return { key, bytes };
    };
    const [small, shared, alone] = [
      await store('remembered', 1_000),
      await store('in-shared-call', 50_000),
      await store('in-own-call', 100_000),
    ];
    // More than may wait in memory.
    for (let n = 0; n < 8; n++) await store(`filler-${n}`, 250_000);
    for (let round = 0; round < 3; round++) {
      const pending = [small, small, shared, shared, alone, alone].map(async ({ key, bytes }) => {
        const { body, isBodyUnshared = false } = await lookUp(key);
        const expected = pattern(bytes);
        const found = await bytesOf(body);
        expect([found.length, found.every((byte, i) => byte === expected[i])]).toEqual([bytes, true]);
        expect(isBodyUnshared).toBe(key !== small.key);
      });
      await Promise.all(pending);
    }
    expect(await lookUp(alone.key, { method: 'HEAD' })).toMatchObject({ bodyBytes: 100_000, body: null });
  });

  it('the edge frees the body of a hit only if no other request, refresh or download needs it', () => {
    const isFreed = (bytes: number, more: object) => {
      const body = new Uint8Array(bytes);
      freeCopiedBody({ body, refresh: null, ...more } as CacheHit);
      return body.byteLength === 0;
    };
    const unshared = { isBodyUnshared: true };
    expect(isFreed(50_000, unshared)).toBe(true);
    expect(isFreed(50_000, {})).toBe(false);
    expect(isFreed(50_000, { ...unshared, refresh: { key: 'h' } })).toBe(false);
    expect(isFreed(INLINE_BODY_BYTES + 1, unshared)).toBe(false);
  });

  it('the age of a response is right, whatever the clock showed when it was stored', async () => {
    const key = urlKeyIn(0, 2, 'other-clock');
    const hourAheadAt = Date.now() + 3_600_000;
    await write(key, fill(key, tokenOf(await lookUp(key)), 'hello', [], hourAheadAt));
    const { decision, meta } = await lookUp(key);
    expect(decision).toMatchObject({ type: 'hit', refresh: false });
    expect(decision).toHaveProperty(
      'ttlSeconds',
      expect.toSatisfy((seconds: number) => seconds <= 60),
    );
    expect(decodeStored(meta ?? '').freshUntilAt).toBeLessThan(hourAheadAt);
  });

  it('a lookup whose reply got lost gets the same lease again', async () => {
    const key = urlKeyIn(0, 3, 'asked-again');
    setFault(
      replicaId(0, await primaryOf(0)),
      { type: 'answer-lost' },
      { methods: ['lookup', 'lookups'], calls: 1 },
    );
    const lease = tokenOf(await lookUp(key));
    expect(await lookUp(key)).toMatchObject({ lease: null, takenBy: lease });
  });

  it('a primary grants leases although its messages reach the backups late', async () => {
    const key = urlKeyIn(0, 4, 'late');
    await write(key, fill(key, tokenOf(await lookUp(key)), 'x'));
    const primary = await primaryOf(0);
    const { view } = await statusOf(0, primary);
    const [backup = 1] = await backupsOf(0);
    const query = { key, method: 'GET', fields: [['cache-control', 'no-cache']] as Fields, keyParts: [] };
    const policy = { ...DEFAULT_CACHE_POLICY, requestDirectives: true };
    const request = { ...query, policy, level: 'any', wantLease: true } as const;
    setFault(replicaId(0, primary), { type: 'unreachable' }, { methods: ['deliver'] });
    const header = { ...HEADER, suspects: view };
    expect(await replicaRpc(0, backup).lookup({ to: address(0, backup), header, ...request })).toMatchObject({
      type: 'decision',
      lease: null,
      isLeaseUnknown: true,
    });
    const lookups = await Promise.all([1, 2, 3, 4].map(() => lookUp(key, { fields: query.fields })));
    expect(lookups.filter(({ lease }) => lease !== null)).toHaveLength(1);
    expect(lookups.filter(({ isLeaseUnknown }) => isLeaseUnknown)).toEqual([]);
  });

  it('responses are kept by variant', async () => {
    const key = urlKeyIn(0, 2);
    const nowMs = Date.now();
    for (const language of ['de', 'en']) {
      const fields: Fields = [['accept-language', language]];
      const token = tokenOf(await lookUp(key, { fields }));
      const storable = decideStorable(
        {
          request: { method: 'GET', fields },
          response: {
            status: 200,
            fields: [
              ['cache-control', 'max-age=60'],
              ['vary', 'accept-language'],
            ],
          },
          keyParts: [],
          requestedAt: nowMs,
          receivedAt: nowMs,
        },
        DEFAULT_CACHE_POLICY,
      );
      if (storable.type !== 'storable') throw new Error(storable.reason);
      const { stored, variant, keepMs } = storable;
      const body = UTF8.encode(language.repeat(30_000));
      const meta = encodeStored(stored);
      await write(key, { type: 'fill', key, variant, meta, body, token, ttlMs: keepMs, tags: [] });
    }
    for (const language of ['de', 'en']) {
      const { body } = await lookUp(key, { fields: [['accept-language', language]] });
      expect(text(await bytesOf(body))).toBe(language.repeat(30_000));
    }
    expect(await lookUp(key, { fields: [['accept-language', 'fr']] })).toMatchObject({
      decision: { type: 'miss', forward: 'vary-miss' },
    });
  });

  it('a part that release 0.9.0 stored counts as absent, and hides no full response', async () => {
    const key = urlKeyIn(0, 2, 'part');
    const warn = vi.spyOn(console, 'warn');
    onTestFinished(() => warn.mockRestore());
    const warnings = () => warn.mock.calls.filter(([message]) => String(message).includes(key));
    const writeEdited = async (variant: string, edit: object) => {
      const token = tokenOf(await lookUp(key));
      const command = fill(key, token, '01', [['etag', '"1"']]) as UnstagedCommand & { meta: string };
      const meta = JSON.stringify({ ...JSON.parse(command.meta), ...edit });
      expect(await write(key, { ...command, variant, meta } as UnstagedCommand)).toEqual({ type: 'filled' });
    };
    const lookUpRange = () => lookUp(key, { fields: [['range', 'bytes=0-1']], wantLease: false });

    await writeEdited('part ', { format: 3, status: 206, part: { first: 0, last: 1, completeBytes: 10 } });
    expect(await lookUpRange()).toMatchObject({
      decision: { type: 'miss', forward: 'uri-miss' },
      meta: null,
    });
    expect(warnings()).toEqual([]);

    // Any other format that cannot be read is reported.
    await writeEdited('', { format: 99 });
    await lookUpRange();
    expect(warnings()).toHaveLength(1);

    await writeEdited('', { part: null });
    const hit = await lookUpRange();
    expect(hit).toMatchObject({ decision: { type: 'hit' }, isOnlyChoice: true });
    expect(decodeStored(hit.meta ?? '')).toMatchObject({ status: 200 });
    expect(decodeStored(hit.meta ?? '')).not.toHaveProperty('part');
  });

  it('a large response comes as a stream', async () => {
    const key = urlKeyIn(1, 1);
    const body = pattern(2_300_000);
    await write(key, fill(key, tokenOf(await lookUp(key)), body));
    const hit = await lookUp(key);
    expect(hit.body).toBeInstanceOf(ReadableStream);
    expect(Buffer.from(await bytesOf(hit.body)).equals(Buffer.from(body))).toBe(true);
  });

  it('lookups that share a call each get their own reply, large responses still as a stream', async () => {
    const [small, large, none] = [urlKeyIn(1, 3), urlKeyIn(1, 4), urlKeyIn(1, 5)];
    const body = pattern(300_000);
    await write(small, fill(small, tokenOf(await lookUp(small)), 'hello'));
    await write(large, fill(large, tokenOf(await lookUp(large)), body));
    const keys = [small, large, none, none, small, large];
    // Twice, since the first of several calls is sent alone.
    for (const _ of [1, 2]) {
      const results = await Promise.all(keys.map((key) => lookUp(key)));
      expect(results.map(({ decision }) => decision.type)).toEqual(
        keys.map((key) => (key === none ? 'miss' : 'hit')),
      );
      const [one, streamed, ...others] = results as [Lookup, Lookup, ...Lookup[]];
      expect(text(await bytesOf(one.body))).toBe('hello');
      expect(streamed.body).toBeInstanceOf(ReadableStream);
      expect(Buffer.from(await bytesOf(streamed.body)).equals(Buffer.from(body))).toBe(true);
      await bytesOf(others.at(-1)?.body ?? null);
      const lease = others.flatMap(({ lease }) => lease ?? []);
      expect(lease).toHaveLength(1);
      await client.cache.release(map, none, lease[0] as FillToken);
    }
  });

  it('only one request fetches at a time, until its lease is released', async () => {
    const key = urlKeyIn(1, 2);
    expect((await lookUp(key, { wantLease: false })).lease).toBeNull();
    const lookups = await Promise.all(Array.from({ length: 8 }, () => lookUp(key)));
    const leases = lookups.flatMap(({ lease }) => (lease === null ? [] : [lease]));
    expect(leases.length).toBe(1);
    await client.cache.release(map, key, leases[0] as FillToken);
    expect((await lookUp(key)).lease).not.toBeNull();
  });

  it('concurrent renewals reach the primary in one call, also by way of a backup', async () => {
    const keys = [0, 1, 2].map((n) => urlKeyIn(1, n, 'renewed'));
    const leases = await Promise.all(keys.map(async (key) => ({ key, token: tokenOf(await lookUp(key)) })));
    const spy = vi.spyOn(RunningReplica.prototype, 'requestAll');
    onTestFinished(() => spy.mockRestore());
    const renewals = leases.map((lease) => expect.objectContaining({ type: 'renew', ...lease }));
    await Promise.all(leases.map(({ key, token }) => client.cache.renew(map, key, token)));
    expect(spy.mock.calls[0]).toEqual([renewals]);

    spy.mockClear();
    const [backup = 0] = await backupsOf(1);
    const [{ key, token }, ...more] = leases as [Lease, ...Lease[]];
    await replicaRpc(1, backup).renew(address(1, backup), key, token, false, more);
    expect(spy.mock.calls).toEqual([[renewals], [renewals]]);
  });

  it('a fetch that began before a purge does not restore a response', async () => {
    const key = urlKeyIn(2, 1);
    const slow = tokenOf(await lookUp(key));
    expect(await purge('race-url', [key])).toMatchObject({ type: 'done', shards: { acked: 1, total: 1 } });
    const fresh = tokenOf(await lookUp(key));
    expect(await write(key, fill(key, slow, 'old'))).toEqual({
      type: 'fill-refused',
      reason: 'purged-since-token',
    });
    expect(await write(key, fill(key, fresh, 'new'))).toEqual({ type: 'filled' });
    expect(text(await bytesOf((await lookUp(key)).body))).toBe('new');

    const slowAgain = tokenOf(await lookUp(key, { fields: [['cache-control', 'no-cache']] }));
    expect(await purge('race-all', [], true)).toMatchObject({ type: 'done', shards: { acked: 4, total: 4 } });
    expect(await write(key, fill(key, slowAgain, 'old'))).toMatchObject({ type: 'fill-refused' });
    expect((await lookUp(key)).decision.type).toBe('miss');
  });

  it('a response that purges its URL is visible at the edge that stored it', async () => {
    const key = urlKeyIn(1, 5, 'posted');
    const { groupId } = groupOf(1);
    const before = client.cache.lastPurgeIn(groupId);
    const posted = { ...fill(key, tokenOf(await lookUp(key)), 'x'), purges: true } as UnstagedCommand;
    expect(await write(key, posted)).toEqual({ type: 'filled' });
    const seen = client.cache.lastPurgeIn(groupId);
    expect(seen).not.toBeNull();
    expect(seen).not.toEqual(before);
  });

  it('a body that is stored already is not sent again, but one that is missing is', async () => {
    const key = urlKeyIn(3, 6, 'renewed');
    const large = (seed: number) =>
      fill(
        key,
        tokenOf(lookup),
        new Uint8Array(1_500_000).map((_, i) => (i * seed) % 251),
      );
    let lookup = await lookUp(key);
    expect(await write(key, large(3))).toEqual({ type: 'filled' });
    const noCache = { fields: [['cache-control', 'no-cache']] } as const;
    lookup = await lookUp(key, noCache);
    for (const index of [0, 1, 2])
      setFault(replicaId(3, index), { type: 'unreachable' }, { methods: ['stage'] });
    expect(await client.cache.write(map, key, newRequestId(), large(3), true)).toMatchObject({
      result: { type: 'filled' },
    });
    clearFaults();
    lookup = await lookUp(key, noCache);
    expect(await client.cache.write(map, key, newRequestId(), large(5), true)).toMatchObject({
      result: { type: 'filled' },
    });
    const bytes = await bytesOf((await lookUp(key)).body);
    expect([bytes?.byteLength, bytes?.[1]]).toEqual([1_500_000, 5]);
  });

  it('a response that this code cannot read counts as missing', async () => {
    const key = urlKeyIn(3, 1);
    const token = tokenOf(await lookUp(key));
    const unreadable = { ...fill(key, token, 'x'), meta: '{"format":-1}' } as UnstagedCommand;
    expect(await write(key, unreadable)).toEqual({ type: 'filled' });
    expect(await lookUp(key)).toMatchObject({ decision: { type: 'miss' }, meta: null });
  });
});

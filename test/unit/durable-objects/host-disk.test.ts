// What the Directory takes as the free space when the supervisor is slow or cannot measure it.
import { afterEach, expect, it, vi } from 'vitest';
import { type DiskEnv, HostDisk } from '../../../durable-objects/directory/host-disk.ts';

afterEach(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
});

const diskWith = (fetch: () => Promise<Response>) =>
  new HostDisk({ ROUNDEL_DISK: { fetch } } as unknown as DiskEnv);
const space = (freeBytes: number, totalBytes = 1e9) =>
  new Response(JSON.stringify({ freeBytes, totalBytes }));

it('uses a late response for the next reading', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  const pending: ((response: Response) => void)[] = [];
  const disk = diskWith(() => new Promise((resolve) => pending.push(resolve)));
  const timedOut = async () => (await Promise.all([disk.read(), vi.runAllTimersAsync()]))[0];
  expect(await timedOut()).toEqual({});
  pending[0]?.(space(5));
  expect(await timedOut()).toMatchObject({ disk: { freeBytes: 5 } });
});

it('has no limit without a supervisor, or if the file system reports no size', async () => {
  vi.spyOn(console, 'warn').mockImplementation(() => {});
  expect(await new HostDisk({}).read()).toEqual({});
  expect(await diskWith(async () => space(0, 0)).read()).toEqual({});
  expect(await diskWith(async () => new Response('ENOSYS', { status: 500 })).read()).toEqual({});
  expect(await diskWith(async () => space(0)).read()).toMatchObject({ disk: { freeBytes: 0 } });
});

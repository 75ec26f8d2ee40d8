// The order in which the supervisor restarts processes. The test decides when each one exits and when it is ready.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import { HEARTBEAT_INTERVAL_MS } from '../../../core/support/overload/process-lag.ts';
import { Lifecycle } from '../../../local/supervision/lifecycle.ts';
import { Supervisor } from '../../../local/supervision/supervisor.ts';
import type { RunningWorkerd } from '../../../local/workerd/run-workerd.ts';
import type { ServedEdge } from '../../../local/workerd/serve-edge.ts';
import { waitUntil } from '../../support/wait-until.ts';

/** A drain lasts until `exit` is called. */
function workerdOn(ports: readonly number[]) {
  let exit = () => {};
  const exited = new Promise<string>((resolve) => {
    exit = () => resolve('exit code 0');
  });
  const end = async () => exit();
  const drain = vi.fn(async () => void (await exited));
  const running: RunningWorkerd = {
    pid: process.pid,
    ports,
    redisPort: null,
    exited,
    drain,
    stoppedAccepting: async () => {},
    hasClients: () => false,
    stop: end,
    kill9: end,
  };
  return { ...running, drain, exit };
}

/** A process, and the one that replaces it. */
function processOn(ports: readonly number[]) {
  const again = workerdOn(ports);
  return { first: workerdOn(ports), again, startAgain: vi.fn(async () => again) };
}

const supervise = (...processes: ReturnType<typeof processOn>[]) => superviseWith({}, processes);

async function superviseWith(options: { isInCluster?: true }, processes: ReturnType<typeof processOn>[]) {
  const heartbeats = createServer((_, response) => response.flushHeaders()).listen(0, '127.0.0.1');
  await once(heartbeats, 'listening');
  const heartbeat = { host: '127.0.0.1', port: (heartbeats.address() as AddressInfo).port };
  const realNow = Date.now;
  let backMs = 0;
  const now = vi.spyOn(Date, 'now').mockImplementation(() => realNow() - backMs);
  vi.useFakeTimers({ toFake: ['setInterval'] });
  const called: (string | undefined)[] = [];
  const lines: string[] = [];
  const edge = {
    processes: processes.map((one, number) => ({ ...one, heartbeat, ownSocket: `socket-${number}` })),
    control: async (_path: string, { socketPath }: { socketPath?: string }) => called.push(socketPath),
    files: { takeFindings: () => [], hasSuspects: false },
    workerd: {
      kill9: async () => {
        for (const { first, again } of processes) await Promise.all([first.kill9(), again.kill9()]);
      },
    },
  };
  const lifecycle = new Lifecycle();
  const supervisor = new Supervisor({
    ...options,
    lifecycle,
    edge: edge as unknown as ServedEdge,
    events: { post: () => {} },
    notify: (line) => lines.push(line),
    drainSeconds: 3_600,
    pause: async () => {},
  });
  onTestFinished(async () => {
    lifecycle.dispatch('stop-signal');
    await supervisor.kill();
    vi.useRealTimers();
    now.mockRestore();
    heartbeats.close().closeAllConnections();
  });
  await supervisor.start();
  const check = () => void vi.advanceTimersByTime(HEARTBEAT_INTERVAL_MS);
  return {
    supervisor,
    lifecycle,
    called,
    heartbeats,
    check,
    /** The pause is instant, so a restart that waits for nothing has begun by then. */
    exitNoticed: () => waitUntil(() => lines.some((line) => line.includes('exited'))),
    restarted: (times = 1) =>
      waitUntil(() => lines.filter((line) => line.includes('restarted')).length === times),
    setClockBack: () => {
      backMs += 3_600_000;
      check();
    },
  };
}

it('dates its heartbeats, so that a process can tell how late it reads them', async () => {
  const { heartbeats, check } = await supervise(processOn([80]));
  const before = Date.now();
  check();
  const [{ headers }] = await once(heartbeats, 'request');
  expect(Number(headers['roundel-sent-at'])).toBeGreaterThanOrEqual(before);
  expect(Number(headers['roundel-sent-at'])).toBeLessThanOrEqual(Date.now());
});

it('keeps the objects of a cluster until the requests have ended, and then hands them over', async () => {
  const [objects, serving] = [processOn([]), processOn([80])];
  const { supervisor, lifecycle } = await superviseWith({ isInCluster: true }, [objects, serving]);
  lifecycle.dispatch('stop-signal');
  const drained = supervisor.drain();
  const drains = () => [objects, serving].map(({ first }) => first.drain.mock.calls.length);
  expect(drains()).toEqual([0, 1]);
  serving.first.exit();
  await drained;
  void supervisor.handOver();
  expect(drains()).toEqual([1, 1]);
});

it('wakes the objects through every process, at the start and after a restart', async () => {
  const objects = processOn([]);
  const { called, restarted } = await supervise(objects, processOn([80]));
  expect(called.splice(0)).toEqual(['socket-0', 'socket-1']);
  objects.first.exit();
  await restarted();
  expect(called).toEqual(['socket-0', 'socket-1']);
});

it.each([
  ['while it starts', true, 1],
  ['before it starts', false, 0],
])(
  'replaces a new process only if it may have seen the old time: a step %s',
  async (_, isDuringStart, drains) => {
    const only = processOn([80]);
    const { check, restarted, setClockBack } = await supervise(only);
    only.startAgain.mockImplementation(async () => {
      if (isDuringStart) setClockBack();
      return only.again;
    });
    if (!isDuringStart) setClockBack();
    only.first.exit();
    await restarted();
    check();
    expect(only.again.drain).toHaveBeenCalledTimes(drains);
  },
);

it('starts no process while one that has both objects and clients drains for the clock', async () => {
  const [withObjects, other] = [processOn([80]), processOn([80])];
  const { exitNoticed, restarted, setClockBack } = await supervise(withObjects, other);
  setClockBack();
  other.first.exit();
  await exitNoticed();
  expect(other.startAgain).not.toHaveBeenCalled();
  withObjects.first.exit();
  await restarted(2);
});

it('replaces a process with only the objects while the others drain for the clock', async () => {
  const objects = processOn([]);
  const { exitNoticed, restarted, setClockBack } = await supervise(objects, processOn([80]));
  setClockBack();
  await exitNoticed();
  expect(objects.startAgain).toHaveBeenCalledOnce();
  await restarted();
});

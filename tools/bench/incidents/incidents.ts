// The incidents: what happens to which site, and what Roundel must achieve beyond matching the best peer.
import type { ApiClient } from '../../../worker/api/client.ts';
import { pause } from '../support/until.ts';
import type { AppServer } from './app-server.ts';
import { changeWeights } from './change-weights.ts';
import type { Behavior } from './node-app.ts';
import type { Site, SitePlan } from './site.ts';
import type { Totals } from './totals.ts';
import type { Habits } from './visitors.ts';

export interface Stage extends Site {
  /** One for each balancer if the incident has `hasOwnServers`. The stage itself has the servers of the first. */
  readonly sites: readonly Site[];
  /** Notes that the primaries work again. */
  recovered(): void;
  /** One more visitor loads eight scripts through each balancer. */
  loadScripts(visitor: string): Promise<unknown>;
  /** The same for one page. */
  loadPage(visitor: string, path: string): Promise<unknown>;
  /** Acts as the operator of each Roundel, and adds the result to its totals. */
  operate(act: (url: string, api: ApiClient) => Promise<Partial<Totals>>): Promise<unknown>;
}

export interface Incident extends SitePlan, Habits {
  readonly name: string;
  readonly summary: string;
  /** `none`: Roundel accepts that it loses more than its peers. */
  readonly goal?: 'no request lost' | 'no harm' | 'none';
  /** Each balancer gets servers of its own, because the requests of the others would change what it meets. */
  readonly hasOwnServers?: boolean;
  /** The first primary is down before the balancers start, and each gets visitors as soon as it is ready. */
  readonly isCold?: boolean;
  readonly isInQuick?: boolean;
  /** The visitors keep coming until this ends. */
  play(stage: Stage): Promise<unknown>;
}

/** Longer than Roundel's probe interval and nginx's `fail_timeout`, which are 10 s. */
const WATCH_MS = 12_000;

async function roll(servers: readonly AppServer[], gapMs = 200): Promise<void> {
  for (const server of servers) {
    await server.restart(1_500);
    await pause(gapMs);
  }
  await pause(1_500);
}

const misbehave =
  (behavior: Behavior, count = 1, forMs = WATCH_MS) =>
  ({ primaries }: Stage) => {
    for (const server of primaries.slice(0, count)) server.behave(behavior);
    return pause(forMs);
  };

const kill =
  (count: number) =>
  async ({ primaries }: Stage) => {
    await Promise.all(primaries.slice(0, count).map((server) => server.stop('SIGKILL')));
    await pause(7_000);
  };

/** Balancers that shared a frozen server would soon fill its accept queue, and then fail over on a connect timeout. */
const FREEZE: Pick<Incident, 'hasOwnServers' | 'play'> = {
  hasOwnServers: true,
  play({ sites }) {
    for (const { primaries } of sites) primaries[0].freeze();
    return pause(18_000);
  },
};

async function restartAll({ primaries, recovered }: Stage): Promise<void> {
  await Promise.all(primaries.map((server) => server.restart(2_000)));
  recovered();
  await pause(WATCH_MS);
}

export const INCIDENTS: readonly Incident[] = [
  { name: 'control', summary: 'nothing happens', goal: 'no request lost', play: () => pause(4_000) },
  {
    name: 'roll-node',
    summary: 'rolling deploy of 3 Node servers, 3 s apart',
    goal: 'no request lost',
    play: ({ primaries }) => roll(primaries, 3_000),
  },
  {
    name: 'roll-two',
    summary: 'rolling deploy of 2 Node servers, the next as soon as one is up',
    size: 2,
    goal: 'no request lost',
    isInQuick: true,
    play: ({ primaries }) => roll(primaries),
  },
  {
    name: 'roll-uploads',
    summary: 'the same with uploads of 512 KiB, half of them chunked',
    size: 2,
    uploads: true,
    goal: 'no request lost',
    play: ({ primaries }) => roll(primaries),
  },
  // A stopping gunicorn resets the connections in its backlog, and no balancer can know that those POSTs were not read.
  {
    name: 'roll-gunicorn',
    summary: 'rolling deploy of 3 gunicorns, the next as soon as one is up',
    program: 'gunicorn',
    play: ({ primaries }) => roll(primaries),
  },
  { name: 'kill', summary: '1 of 3 gets SIGKILL', play: kill(1) },
  // A kill rarely finds a POST in flight, so it would not expose a balancer that repeats one.
  {
    name: 'dropped-posts',
    summary: 'all 3 read POSTs, and close the connection without a response, for 2 s',
    play: misbehave({ dropsPosts: true }, 3, 2_000),
  },
  {
    name: 'frozen',
    summary: '1 of 3 gets SIGSTOP, watched for 18 s',
    ...FREEZE,
  },
  {
    name: 'slow',
    summary: '1 of 3 takes 4 s, for 18 s; visitors leave after 3 s',
    timeoutMs: 3_000,
    play: misbehave({ delayMs: 4_000 }, 1, 18_000),
  },
  ...[502, 500, 404].map((status) => ({
    name: `all-${status}`,
    summary: `1 of 3 answers ${status} to everything, for 12 s`,
    play: misbehave({ status }),
  })),
  {
    name: 'pages-500',
    summary: '1 of 3 answers 500 but passes its probes, for 12 s',
    play: misbehave({ status: 500, passesProbes: true }),
  },
  {
    name: 'two-of-four',
    summary: '2 of 4 answer 503 but pass their probes, for 12 s',
    size: 4,
    play: misbehave({ status: 503, passesProbes: true }, 2),
  },
  { name: 'together', summary: 'all 3 restart together, in 2 s', goal: 'no request lost', play: restartAll },
  {
    name: 'single',
    summary: 'the only backend restarts, in 2 s',
    size: 1,
    goal: 'no request lost',
    isInQuick: true,
    play: restartAll,
  },
  {
    name: 'flap',
    summary: '1 of 3 is down for 1 s and up for 3 s, four times',
    async play({ primaries: [first] }) {
      for (let n = 0; n < 4; n++) {
        await first.restart(1_000);
        await pause(3_000);
      }
    },
  },
  {
    name: 'warming',
    summary: '1 of 3 is down for 1 s, and then answers 503 for 5 s',
    async play({ primaries: [first] }) {
      await first.restart(1_000, { status: 503 });
      await pause(5_000);
      first.behave({});
      await pause(3_000);
    },
  },
  {
    name: 'cold',
    summary: 'the balancer starts while 1 of 3 is down',
    isCold: true,
    play: () => pause(8_000),
  },
  {
    name: 'weights',
    summary: "1 of 3 is down, and Roundel's weights change ten times while two responses stream",
    isCold: true,
    goal: 'no harm',
    play: ({ operate }) => operate(changeWeights),
  },
  {
    name: 'fallback-blip',
    summary: 'with a fallback pool: both backends answer 503 for 1.2 s, but pass their probes',
    size: 2,
    feature: 'fallback',
    isInQuick: true,
    async play({ primaries, recovered }) {
      for (const server of primaries) server.behave({ status: 503, passesProbes: true });
      // This is just long enough for five errors from each backend, which is the default for an ejection.
      await pause(1_200);
      for (const server of primaries) server.behave({});
      recovered();
      await pause(WATCH_MS);
    },
  },
  {
    name: 'fallback-restart',
    summary: 'with a fallback pool: both backends restart together, in 2 s',
    size: 2,
    feature: 'fallback',
    goal: 'no request lost',
    play: restartAll,
  },
  {
    name: 'fallback-unprobed',
    summary: 'the same without probes',
    size: 2,
    feature: 'fallback',
    withoutProbes: true,
    goal: 'no request lost',
    play: restartAll,
  },
  {
    name: 'fallback-roll',
    summary: 'with a fallback pool: rolling deploy of both backends, the next as soon as one is up',
    size: 2,
    feature: 'fallback',
    goal: 'no request lost',
    play: ({ primaries }) => roll(primaries),
  },
  {
    name: 'standby-500',
    summary: 'with a standby: the primary answers 500 but passes its probes, for 12 s',
    size: 1,
    feature: 'standby',
    play: misbehave({ status: 500, passesProbes: true }),
  },
  {
    name: 'standby-dead',
    summary: 'with a standby: all 3 primaries get SIGKILL',
    feature: 'standby',
    play: kill(3),
  },
  // A frozen server looks like a busy one, so only scheduled probes send its visitors to the standby.
  {
    name: 'standby-frozen',
    summary: 'with a standby: the primary gets SIGSTOP, watched for 18 s',
    size: 1,
    feature: 'standby',
    goal: 'none',
    ...FREEZE,
  },
  {
    name: 'sticky',
    summary: 'with sticky sessions: one client is rate-limited, and gets 503 for 8 scripts',
    feature: 'sticky',
    async play({ primaries, loadScripts }) {
      await loadScripts('greedy');
      for (const server of primaries) server.behave({ status: 503, onlyFor: 'greedy' });
      await pause(500);
      await loadScripts('greedy');
      await pause(6_000);
    },
  },
  {
    name: 'auth-roll',
    summary: 'with forward auth: rolling deploy of 2 auth servers, the next as soon as one is up',
    size: 1,
    feature: 'auth',
    goal: 'no request lost',
    play: ({ auth }) => roll(auth),
  },
  {
    name: 'broken-url',
    summary:
      'the only backend is healthy, but one URL answers 500 every 2 s, for 40 s; the other requests count',
    size: 1,
    goal: 'no harm',
    async play({ primaries: [only], loadPage }) {
      only.behave({ status: 500, onlyAt: '/report' });
      await Promise.all(
        Array.from({ length: 20 }, (_, n) =>
          pause(2_000 * (n + 1)).then(() => loadPage(`reader-${n}`, '/report')),
        ),
      );
    },
  },
  {
    name: 'busy-gunicorn',
    summary: '3 gunicorns with one worker are two-thirds busy at 15 requests/s; 9 of 1,200 requests take 3 s',
    program: 'gunicorn',
    workers: 1,
    hasOwnServers: true,
    perSecond: 15,
    work: { usualMs: 110, slowMs: 3_000, slowEvery: 133 },
    goal: 'no harm',
    play: () => pause(74_000),
  },
  {
    name: 'socket-io',
    summary: 'with sticky sessions: 24 Socket.IO clients poll 2 servers for a minute, and one of them talks',
    program: 'socket.io',
    size: 2,
    feature: 'sticky',
    goal: 'no harm',
    play: () => pause(60_000),
  },
];

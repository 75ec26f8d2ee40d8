// The incidents lab with real processes: each balancer has the feature that its incident is about, and a fault is counted.
// @module-tag slow
// @module-tag release
import { describe, expect, it, onTestFinished } from 'vitest';
import { repository } from '../../../../local/support/repository.ts';
import { Testbed } from '../../../../tools/bench/harness/testbed.ts';
import { CHAT_CLIENTS } from '../../../../tools/bench/incidents/chat.ts';
import {
  type Contender,
  fastContender,
  peerContender,
  roundelContenders,
} from '../../../../tools/bench/incidents/contenders.ts';
import type { Incident } from '../../../../tools/bench/incidents/incidents.ts';
import { PEERS } from '../../../../tools/bench/incidents/peers.ts';
import { play } from '../../../../tools/bench/incidents/play.ts';
import { type SitePlan, startSite } from '../../../../tools/bench/incidents/site.ts';
import { Visitors } from '../../../../tools/bench/incidents/visitors.ts';
import { needs, programPath } from '../../../support/programs/program-path.ts';
import { waitUntil } from '../../../support/wait-until.ts';

const LONG_TIMEOUT = { timeoutMs: 60_000 };
const VISIT = { visitor: 'ann', method: 'GET', path: '/news/1', bodyBytes: 0, isChunked: false } as const;
const [byFlags, byGuide] = roundelContenders('own', repository) as [Contender, Contender];

function featureTests(contender: () => Contender, lacks?: SitePlan['feature']): void {
  async function start(plan: SitePlan) {
    const bed = new Testbed(() => {});
    onTestFinished(() => bed.stop());
    const site = await startSite(bed, plan);
    const balancer = await contender().start(site);
    if ('reason' in balancer) throw new Error(balancer.reason);
    const visitors = new Visitors(bed.keep(balancer).url, LONG_TIMEOUT);
    expect((await fetch(balancer.pingUrl)).status).toBe(200);
    return { ...site, visitors };
  }

  it.each(['fallback', 'standby'] as const)('uses its %s once the primary is down', async (feature) => {
    const { primaries, visitors } = await start({ size: 1, feature });
    for (const isChunked of [true, false]) {
      expect((await visitors.send({ ...VISIT, method: 'POST', bodyBytes: 100_000, isChunked })).server).toBe(
        'a',
      );
    }
    await primaries[0].stop('SIGKILL');
    await waitUntil(async () => (await visitors.send(VISIT)).server === feature);
  });

  it('keeps a session on its server', async () => {
    const { visitors } = await start({ size: 2, feature: 'sticky' });
    const { server: first = 'none' } = await visitors.send(VISIT);
    expect((await visitors.loadScripts('ann')).map(({ server }) => server)).toEqual(Array(8).fill(first));
  });

  if (lacks === 'auth') return;
  it('asks the auth servers', async () => {
    const { auth, visitors } = await start({ size: 1, feature: 'auth' });
    for (const server of auth) server.behave({ status: 401, onlyFor: 'bob' });
    await waitUntil(async () => (await visitors.send({ ...VISIT, visitor: 'bob' })).failure === '401');
    expect((await visitors.send(VISIT)).server).toBe('a');
  });
}

for (const own of [byFlags, fastContender(repository)]) describe(own.name, () => featureTests(() => own));
for (const peer of PEERS) {
  const program = peer.command as 'haproxy' | 'nginx' | 'caddy';
  describe(peer.name, needs(program), () =>
    featureTests(() => peerContender({ ...peer, command: programPath(program) }), peer.lacks),
  );
}

/** No balancer: the visitors go straight to the first server. */
const direct = (name: string): Contender => ({
  name,
  side: 'own',
  async start({ primaries: [{ address }] }) {
    return { url: `http://${address}`, pingUrl: `http://${address}`, stop: async () => {} };
  },
});

it('gives each balancer its own servers if they cannot be shared', async () => {
  let first: readonly string[] = [];
  const incident: Incident = {
    name: 'apart',
    summary: '',
    size: 1,
    hasOwnServers: true,
    ...LONG_TIMEOUT,
    play({ primaries: [only], sites }) {
      first = only.arrivals;
      expect(new Set(sites.map(({ primaries }) => primaries[0].address)).size).toBe(2);
      return waitUntil(() => first.length >= 5);
    },
  };
  const { columns } = await play(incident, [direct('one'), direct('two')], { seed: 1, leadInMs: 0 });
  expect(columns.map(({ originRequests }) => originRequests)).toEqual([first.length, columns[1]?.requests]);
});

it('counts the disconnections of Socket.IO clients whose server restarts', async () => {
  const incident: Incident = {
    name: 'chat',
    summary: '',
    size: 1,
    program: 'socket.io',
    async play({ primaries: [only] }) {
      await waitUntil(() => only.arrivals.length > 0);
      await only.restart(0);
      const before = only.arrivals.length;
      // Greetings alone cannot add up to this, so the first client is back.
      await waitUntil(() => only.arrivals.length > before + CHAT_CLIENTS);
    },
  };
  const { columns } = await play(incident, [direct('one')], { seed: 1, leadInMs: 0 });
  expect(columns[0]?.failures['GET disconnected']).toBeGreaterThan(0);
});

it('counts the failures of an incident, and reports a missing peer', async () => {
  const incident: Incident = {
    name: 'emptied',
    summary: '',
    size: 1,
    ...LONG_TIMEOUT,
    async play({ primaries: [only] }) {
      await waitUntil(() => only.arrivals.length >= 2);
      await only.restart(0, { status: 404, passesProbes: true });
      const before = only.arrivals.length;
      await waitUntil(() => only.arrivals.length >= before + 10);
    },
  };
  const missing = peerContender({ ...PEERS[0], command: 'no-such-balancer' });
  const { columns, skipped } = await play(incident, [byGuide, missing], { seed: 1, leadInMs: 0 });
  expect(skipped).toEqual(['HAProxy: there is no no-such-balancer on the PATH']);
  expect(columns).toMatchObject([
    { name: 'Roundel guide', repeatedPosts: 0, failures: { 'GET 404': expect.any(Number) } },
  ]);
  expect(columns[0]?.originRequests).toBeGreaterThanOrEqual(12);
});

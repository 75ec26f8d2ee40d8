// Plays generated sites against the whole product. Each site has its own host, so many share one configuration and
// run concurrently, which hides the waits for the staleness bound. They share the clock too, so all begin a period together.

import { Agent, request as httpRequest, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { FILE_RESTORED_FIELD } from '../../core/config/file-headers.ts';
import type { ConfigDocument } from '../../core/config/schema/schema.ts';
import { requestEdge } from '../support/clients/request-edge.ts';
import {
  defaultWorld,
  fromClient,
  NEVER_OVERDUE,
  type Product,
  startProduct,
} from '../support/product/product.ts';
import { outlast, waitUntil } from '../support/wait-until.ts';
import { isPurgeResponse } from './cases.ts';
import { Clock } from './clock.ts';
import { headersOf, startOrigins } from './origins.ts';
import { EDGES } from './plan.ts';
import { confirmationOf } from './pool-oracle.ts';
import { AFFINITY_COOKIE, POOLS, servingPool } from './pools.ts';
import { startRegistry } from './registry.ts';
import { publicValueOf } from './rewrites.ts';
import { defaultsOf, writtenRoute } from './route-defaults.ts';
import { isForSlice, isSliced, withSlices } from './slices.ts';
import { BOUND_MS, PAUSES, RECONFIGURED } from './timeline.ts';
import { Turns } from './turns.ts';
import type {
  ClientRequest,
  Exchange,
  Explanation,
  HeaderMap,
  History,
  Period,
  Purge,
  Route,
  Site,
  Step,
  User,
} from './types.ts';
import { ACCOUNTS, basicAuthOf, LOCAL_PROXY } from './users.ts';

const SETTINGS = { shards: { count: 2, replicas: 1 }, staleness: { boundMs: BOUND_MS } } as const;
const HANDSHAKE = {
  connection: 'Upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': btoa('sixteen bytes...'),
};

export interface Runner {
  /** The sites must be of one group: route-defaults.ts. */
  play(sites: readonly Site[]): Promise<History[]>;
  stop(): Promise<void>;
}

export async function startRunner(): Promise<Runner> {
  const histories = new Map<number, History>();
  const clock = new Clock();
  const origins = await startOrigins(histories, () => clock.now());
  const registry = await startRegistry(origins.members, () => clock.now());
  // Through these, `explain` shows the state of each pool.
  const poolRoutes = Object.keys(POOLS).map((pool) => ({ id: pool, match: { hosts: [pool] }, pool }));
  const product = await startProduct({
    entry: 'test/support/workers/stepped-worker.ts',
    edges: EDGES.length,
    services: origins.services,
    env: { ...NEVER_OVERDUE, ROUNDEL_AFFINITY_SECRET: 'secret of the model' },
    // A zone can turn normalization off, and then every spelling reaches the Worker.
    // The model knows of one cache only, so its bound Workers have none.
    network: { normalizesUrls: false, boundWorkersCache: false },
    config: {
      ...SETTINGS,
      pools: registry.poolsIn(origins.pools, 0),
      routes: [...poolRoutes, { id: 'sign-in', basicAuth: { users: ACCOUNTS }, respond: {} }],
    },
  });
  // Once verified, a password works even when wrong ones have used up their budget.
  for (const url of product.urls) {
    for (const name of Object.keys(ACCOUNTS)) {
      await requestEdge(url, 'edge.test', { headers: { authorization: basicAuthOf(name) } });
    }
  }
  await registry.enter(product, 0, async () => {});
  for (const edge of EDGES) {
    for (const [pool, { probed, fallbackPool }] of Object.entries(POOLS)) {
      if (!probed) continue;
      const isKnown = async () => {
        const explained = await product.apiOf(edge).explain({ url: `http://${pool}/` });
        return fallbackPool
          ? explained.pool === servingPool(pool)
          : explained.candidates[0]?.reason === 'last-resort';
      };
      await waitUntil(isKnown, { what: `the health status of ${pool}` });
    }
  }
  return {
    async play(sites) {
      const routeDefaults = defaultsOf(sites[0]?.seed ?? 1);
      histories.clear();
      for (const site of sites)
        histories.set(site.seed, {
          site,
          exchanges: [],
          deliveries: [],
          questions: [],
          version: 0,
          period: 0,
        });
      const turns = new Turns();
      const players = [...histories.values()].map((history) => playerOf(product, history, turns));
      for (const [number, pause] of PAUSES.entries()) {
        await clock.advance(product, pause);
        if (number === 0 || RECONFIGURED.includes(number)) {
          const meant = sites.flatMap((site) => {
            const own = [...(site.rewriting ?? []), ...(site.periods[number]?.routes ?? [])];
            return isSliced(site) ? own.map(withSlices) : own;
          });
          const routes = [...meant, ...(poolRoutes as Route[])].map((route) =>
            writtenRoute(route, routeDefaults),
          );
          const pools = registry.poolsIn(origins.pools, number);
          const config = { ...SETTINGS, pools, routeDefaults, routes } as ConfigDocument;
          // Some sites have an access rule that can never apply, as a stored configuration may.
          const configure = () => product.configure(config, { [FILE_RESTORED_FIELD]: '1' });
          await registry.enter(product, number, () => despiteIdleClose(configure));
        }
        await Promise.all(players.map((play) => play(number)));
        await product.settled();
      }
      return [...histories.values()];
    },
    async stop() {
      await product.stop();
      origins.stop();
      registry.stop();
    },
  };
}

/** Returns a function that plays one period of the site. */
function playerOf(product: Product, history: History, turns: Turns): (period: number) => Promise<void> {
  const { site, exchanges, deliveries } = history;
  const agent = new Agent({ keepAlive: true });
  let purges: readonly Purge[] = [];
  const affinities = new Map<
    User,
    { readonly pool: string; readonly member: number; readonly cookie: string; readonly isOfStream: boolean }
  >();

  const exchange = async (request: ClientRequest, period: Period, step: Step): Promise<Exchange> => {
    // Cloudflare drops a hop-by-hop header before the edge sees it.
    const held = request.headers.connection === 'cookie' ? undefined : affinities.get(request.user);
    const cookie = [request.headers.cookie ?? [], held?.cookie ?? []].flat().join('; ');
    const sent = held ? { ...request, headers: { ...request.headers, cookie } } : request;
    const explanation = request.isExplained ? await explain(product, sent) : undefined;
    const sentAt = performance.now();
    // The Cloudflare emulation tunnels a connection after any handshake, even a refused one.
    const { body, ...head } = await send(product, request.isWebSocket ? false : agent, sent);
    const latencyMs = performance.now() - sentAt;
    const isMarked = body !== '' && !body.startsWith('page "');
    const [, seed, number] =
      /^mark (\d+) (\d+) *$/.exec(isMarked ? body : (head.headers['x-mark'] ?? '')) ?? [];
    if (seed && Number(seed) !== site.seed) throw new Error(`${request.id} got a response of site ${seed}`);
    const ofBody = deliveries[Number(number)];
    const slice = ofBody && isForSlice(ofBody) ? ofBody : undefined;
    const source = slice ? deliveries[Number(head.headers['x-mark']?.split(' ')[2])] : ofBody;
    if (body !== '' && !isMarked && body !== `page ${source?.reply.headers.etag}`)
      throw new Error(`${request.id} got the body of another response`);
    const [given] = head.affinityCookie?.split(';') ?? [];
    if (given) {
      // The backend that confirms a response need not be the one that sent it.
      const own = deliveries.filter(({ requestId }) => requestId === request.id);
      const pinning = confirmationOf(head.headers, own) ?? source;
      if (pinning)
        affinities.set(request.user, {
          pool: pinning.pool,
          member: pinning.member,
          cookie: given,
          isOfStream: head.status === 101,
        });
    }
    return {
      request,
      period,
      step,
      latencyMs,
      ...head,
      source,
      slice,
      heldPool: held?.pool,
      heldMember: held?.member,
      isHeldOfStream: held?.isOfStream,
      explanation,
      purges,
    };
  };
  const publish = async (purge: Purge, period: Period, step: Step): Promise<Purge> => {
    const { by, isStrict, sender } = purge;
    history.version++;
    if (sender) {
      const response = await turns.take('purge', () => exchange(sender, period, step));
      exchanges.push(response);
      const isRefused = !isPurgeResponse(response) || response.status !== 200;
      if (!isRefused) await outlast(BOUND_MS);
      return { ...purge, isRefused };
    }
    const json = {
      [by]: [publicValueOf(purge)],
      purgeId: `model-${site.seed}-${history.version}`,
      ...(isStrict ? { guarantee: 'strict' } : {}),
    };
    await turns.take('purge', () => call(product, '/v1/purge', json, 0));
    if (!isStrict) await outlast(BOUND_MS);
    return purge;
  };

  /** Resolves when each request of a burst has its response, or waits at the edge while the origin holds a fetch. */
  const awaitBurst = async (
    requests: readonly ClientRequest[],
    completed: ReadonlySet<string>,
  ): Promise<void> => {
    const ids = requests.map(({ id }) => id);
    const haveAllArrived = async () => {
      const isFetching = deliveries.some(({ requestId }) => ids.includes(requestId));
      const waiting = isFetching ? await product.unfinished() : new Set();
      return ids.every((id) => completed.has(id) || waiting.has(id));
    };
    await waitUntil(haveAllArrived, { what: 'a crowd' });
    // A request waits only once its lookup has found the fetch. The lookups of `explain` queue behind those.
    for (const request of requests) await explain(product, request);
  };
  const playStep = async (period: Period, step: Step): Promise<void> => {
    const { requests, purge, isBurst } = step;
    const completed = new Set<string>();
    const sending = requests.map((one) => exchange(one, period, step).finally(() => completed.add(one.id)));
    if (isBurst) history.burstArrived = awaitBurst(requests, completed);
    const [done, published] = await Promise.all([
      Promise.all(sending),
      purge && publish(purge, period, step),
      history.burstArrived,
    ]);
    exchanges.push(...done);
    if (published) purges = [...purges, published];
  };

  return async (number) => {
    const period = site.periods[number] as Period;
    history.period = number;
    try {
      for (const step of period.steps) {
        // A write may invalidate a cache group, which is a purge by tag.
        const writes = step.requests.some(({ method }) => !['GET', 'HEAD', 'OPTIONS'].includes(method));
        const kind = writes ? 'purge' : step.isBurst && !step.purge ? 'crowd' : null;
        await (kind === null ? playStep(period, step) : turns.take(kind, () => playStep(period, step)));
      }
    } catch (cause) {
      throw new Error(`ROUNDEL_TEST_SEED=${site.seed} broke off after ${exchanges.length} requests`, {
        cause,
      });
    } finally {
      agent.destroy();
    }
  };
}

/**
 * Repeats an idempotent call whose connection was closed under it. workerd closes idle ones after five seconds, and this
 * process misses that while the oracle computes.
 */
async function despiteIdleClose<T>(send: () => Promise<T>, retries = 100): Promise<T> {
  try {
    return await send();
  } catch (error) {
    let cause = error as NodeJS.ErrnoException;
    while (cause.cause instanceof Error) cause = cause.cause;
    if (retries === 0 || !['UND_ERR_SOCKET', 'ECONNRESET', 'EPIPE'].includes(cause.code ?? '')) throw error;
    return despiteIdleClose(send, retries - 1);
  }
}

/** Repeats the call after a 504: on a busy machine, a purge may still be pending. */
async function call(
  product: Product,
  path: string,
  json: object,
  edge: number,
  retries = 10,
): Promise<unknown> {
  const response = await despiteIdleClose(() => product.admin(path, { method: 'POST', json, edge }));
  const body = await response.text();
  if (response.status === 504 && retries > 0) return call(product, path, json, edge, retries - 1);
  if (response.status !== 200) throw new Error(`${path} ${JSON.stringify(json)}: ${response.status} ${body}`);
  return JSON.parse(body);
}

const sentTarget = ({ via, path, query }: ClientRequest): string => (via?.prefix ?? '') + path + query;

function sentHeaders({ headers, isWebSocket }: ClientRequest): HeaderMap {
  const { connection = '', ...others } = headers;
  // Cloudflare would drop the proxy's report before the edge could see it.
  if (defaultWorld === 'cloudflare' && /forwarded/i.test(connection)) return others;
  return { ...headers, ...(isWebSocket ? HANDSHAKE : {}) };
}

async function explain(product: Product, request: ClientRequest): Promise<Explanation> {
  const { method, peer, edge } = request;
  const { host, ...headers } = sentHeaders(request);
  const json = { url: `http://${host}${sentTarget(request)}`, method, headers, clientIp: peer };
  return (await call(product, '/v1/explain', json, edge)) as Explanation;
}

interface Received extends Pick<Exchange, 'status' | 'headers' | 'affinityCookie'> {
  readonly body: string;
}

function headOf(response: IncomingMessage): Omit<Received, 'body'> {
  const { 'set-cookie': _, ...headers } = headersOf(response);
  const lines = response.headers['set-cookie'] ?? [];
  const affinityCookie = lines.find((line) => line.startsWith(`${AFFINITY_COOKIE}=`));
  const others = lines.filter((line) => line !== affinityCookie);
  if (others.length > 0) headers['set-cookie'] = others.join(', ');
  return { status: response.statusCode ?? 0, headers, affinityCookie };
}

function send(product: Product, agent: Agent | false, request: ClientRequest): Promise<Received> {
  const { method, peer, edge } = request;
  const headers = { ...sentHeaders(request), ...(peer === LOCAL_PROXY ? {} : fromClient(peer)) };
  return new Promise((resolve, reject) => {
    const outgoing = httpRequest(product.urls[edge] ?? '', {
      method,
      path: sentTarget(request),
      headers,
      agent,
    });
    outgoing.on('response', (response) => {
      resolve(text(response).then((body) => ({ ...headOf(response), body })));
    });
    outgoing.on('upgrade', (response, socket) => {
      socket.destroy();
      resolve({ ...headOf(response), body: '' });
    });
    // The server may have closed an idle connection just now.
    outgoing.on('error', (error) =>
      outgoing.reusedSocket ? resolve(send(product, agent, request)) : reject(error),
    );
    outgoing.end(request.body);
  });
}

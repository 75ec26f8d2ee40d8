// Plays generated sites against the whole product. Each site has its own host, so many share one configuration and
// run concurrently, which hides the waits for the staleness bound.
import { Agent, request as httpRequest } from 'node:http';
import { text } from 'node:stream/consumers';
import { askEdge } from '../e2e/ask-edge.ts';
import { fromClient, type Product, startProduct } from '../support/product.ts';
import { outlast } from '../support/wait-until.ts';
import { EDGES } from './generator.ts';
import { headersOf, startOrigins } from './origins.ts';
import type { ClientRequest, Exchange, Explanation, HeaderMap, History, Purge, Site } from './types.ts';
import { ACCOUNTS, basicAuthOf, LOCAL_PROXY } from './users.ts';

const BOUND_MS = 1_000;
const SETTINGS = { shards: { count: 2, replicas: 1 }, staleness: { boundMs: BOUND_MS } } as const;
const HANDSHAKE = {
  connection: 'Upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': btoa('sixteen bytes...'),
};

export interface Runner {
  play(sites: readonly Site[]): Promise<History[]>;
  stop(): Promise<void>;
}

export async function startRunner(): Promise<Runner> {
  const product = await startProduct({
    edges: EDGES.length,
    // A zone can turn normalization off, and then every spelling reaches the Worker.
    network: { normalizesUrls: false },
    config: {
      ...SETTINGS,
      pools: {},
      routes: [{ id: 'sign-in', basicAuth: { users: ACCOUNTS }, respond: {} }],
    },
  });
  // Once verified, a password works even when wrong ones have used up their budget.
  for (const url of product.urls) {
    for (const name of Object.keys(ACCOUNTS)) {
      await askEdge(url, 'edge.test', { headers: { authorization: basicAuthOf(name) } });
    }
  }
  const histories = new Map<number, History>();
  const origins = await startOrigins(histories);
  return {
    async play(sites) {
      await product.configure({
        ...SETTINGS,
        pools: origins.pools,
        routes: sites.flatMap(({ routes }) => routes),
      });
      histories.clear();
      for (const site of sites) histories.set(site.seed, { site, exchanges: [], deliveries: [], version: 0 });
      return Promise.all([...histories.values()].map((history) => playSite(product, history)));
    },
    async stop() {
      await product.stop();
      origins.stop();
    },
  };
}

async function playSite(product: Product, history: History): Promise<History> {
  const { site, exchanges, deliveries } = history;
  const agent = new Agent({ keepAlive: true });
  let purges: readonly Purge[] = [];

  const exchange = async (request: ClientRequest): Promise<Exchange> => {
    const explanation = request.isExplained ? await explain(product, request) : undefined;
    // The stand-in for Cloudflare tunnels a connection after any handshake, even a refused one.
    const { status, headers, body } = await send(product, request.isWebSocket ? false : agent, request);
    const [, seed, number] = /^mark (\d+) (\d+)$/.exec(body || (headers['x-mark'] ?? '')) ?? [];
    if (seed && Number(seed) !== site.seed) throw new Error(`${request.id} got a response of site ${seed}`);
    return { request, status, headers, source: deliveries[Number(number)], explanation, purges };
  };
  const publish = async ({ by, value, isStrict }: Purge) => {
    history.version++;
    const json = {
      [by]: [value],
      purgeId: `model-${site.seed}-${history.version}`,
      ...(isStrict ? { guarantee: 'strict' } : {}),
    };
    await call(product, '/v1/purge', json, 0);
    if (!isStrict) await outlast(BOUND_MS);
  };

  try {
    for (const { requests, purge } of site.steps) {
      const [done] = await Promise.all([Promise.all(requests.map(exchange)), purge && publish(purge)]);
      exchanges.push(...done);
      if (purge) purges = [...purges, purge];
    }
    return history;
  } catch (cause) {
    throw new Error(`ROUNDEL_TEST_SEED=${site.seed} broke off after ${exchanges.length} requests`, { cause });
  } finally {
    agent.destroy();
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
  const response = await product.admin(path, { method: 'POST', json, edge });
  const body = await response.text();
  if (response.status === 504 && retries > 0) return call(product, path, json, edge, retries - 1);
  if (response.status !== 200) throw new Error(`${path} ${JSON.stringify(json)}: ${response.status} ${body}`);
  return JSON.parse(body);
}

const sentHeaders = ({ headers, isWebSocket }: ClientRequest): HeaderMap => ({
  ...headers,
  ...(isWebSocket ? HANDSHAKE : {}),
});

async function explain(product: Product, request: ClientRequest): Promise<Explanation> {
  const { method, path, query, peer, edge } = request;
  const { host, ...headers } = sentHeaders(request);
  const json = { url: `http://${host}${path}${query}`, method, headers, clientIp: peer };
  return (await call(product, '/v1/explain', json, edge)) as Explanation;
}

interface Received extends Pick<Exchange, 'status' | 'headers'> {
  readonly body: string;
}

function send(product: Product, agent: Agent | false, request: ClientRequest): Promise<Received> {
  const { method, path, query, peer, edge } = request;
  const headers = { ...sentHeaders(request), ...(peer === LOCAL_PROXY ? {} : fromClient(peer)) };
  return new Promise((resolve, reject) => {
    const outgoing = httpRequest(product.urls[edge] ?? '', { method, path: path + query, headers, agent });
    outgoing.on('response', (response) => {
      const head = { status: response.statusCode ?? 0, headers: headersOf(response) };
      resolve(text(response).then((body) => ({ ...head, body })));
    });
    outgoing.on('upgrade', (response, socket) => {
      socket.destroy();
      resolve({ status: 101, headers: headersOf(response), body: '' });
    });
    // The server may have closed an idle connection just now.
    outgoing.on('error', (error) =>
      outgoing.reusedSocket ? resolve(send(product, agent, request)) : reject(error),
    );
    outgoing.end();
  });
}

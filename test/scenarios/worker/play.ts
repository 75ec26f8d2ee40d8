// Plays cells against the real `serve()`, and observes only what visitors and the origin can see.
import { AsyncLocalStorage } from 'node:async_hooks';
import { untilAborted } from '../../../tools/world/backends.ts';
import { inCenter } from '../../../tools/world/data-center.ts';
import { GRAIN_MS, HOME, REGION_LOCATIONS, regionOf } from '../../../tools/world/geography.ts';
import { meteredEnv, type ObjectCall, setTransport } from '../../../tools/world/metered-env.ts';
import { objectsDue } from '../../../tools/world/metered-object.ts';
import { deliverCall, travel } from '../../../tools/world/network.ts';
import { advanceTo, now, pause, recordActivity } from '../../../tools/world/virtual-time.ts';
import { separateEdge } from '../../../worker/isolate/compose.ts';
import type { Edge } from '../../../worker/isolate/edge.ts';
import { serve } from '../../../worker/serve.ts';
import type { Env } from '../../../worker/types/env.ts';
import type { Cell, Incident, Outcome, Visit } from '../scenario.ts';
import { bucketOf } from './bucket.ts';
import { currentInvocation, Invocation } from './invocation.ts';
import { differenceOf, responseOf } from './responses.ts';

const SITE = 'https://shop.test';
/** A request for another page wakes the objects and the shared isolate this long before the measurement. */
const WARM_UP_MS = 1_500;
/** Fetches still count for this long after the last response. */
const AFTERMATH_MS = 1_000;
const TIMEOUT_MS = 120_000;
/** Beside the origin, and in no layout. */
const OTHER_CENTER = 12;

interface Isolate {
  readonly edge: Edge;
  readonly center: number;
}

const plays = new AsyncLocalStorage<Play>();

/** Plays cells at the same time, since each step of virtual time takes real time. They share only the objects. */
export async function playTogether(
  cells: readonly Cell[],
  env: Env,
  tracesCalls: boolean,
): Promise<[string, Outcome][]> {
  setTransport((call) => plays.getStore()?.call(call) ?? deliverCall(call));
  const visits = cells.flatMap(({ scenario }) => scenario.visits);
  const startAt = now() - Math.min(-WARM_UP_MS, ...visits.map(({ atMs }) => atMs));
  const outcomes: [string, Outcome][] = [];
  for (const cell of cells) {
    const play = new Play(cell, env, startAt, tracesCalls);
    void plays.run(play, async () => outcomes.push([cell.name, await play.run()]));
  }
  const due = objectsDue(env, { hasLatency: true });
  while (outcomes.length < cells.length) await advanceTo(now() + 1_000, due);
  return outcomes;
}

class Play {
  readonly #cell: Cell;
  readonly #env: Env;
  readonly #url: string;
  readonly #startAt: number;
  readonly #tracesCalls: boolean;
  readonly #slices = new Map<string, Uint8Array>();
  readonly #invocations: Invocation[] = [];
  readonly #outcome = { fetches: 0, waitMs: 0, wrong: [] as string[], trace: [] as string[] };
  readonly #unanswered = new Set<string>();
  /** When each worker that has had a request is free again, soonest first. */
  readonly #freeAt: number[] = [];
  #shared: Isolate | undefined;
  #isShardDown = false;
  #refusesFills = false;

  constructor(cell: Cell, env: Env, startAt: number, tracesCalls: boolean) {
    const { route = 'pages' } = cell.scenario;
    this.#cell = cell;
    this.#env = env;
    this.#url = `${SITE}/${route}/${cell.name.replace(/\W+/g, '-')}`;
    this.#startAt = startAt;
    this.#tracesCalls = tracesCalls;
  }

  async run(): Promise<Outcome> {
    const { visits, incidents = [] } = this.#cell.scenario;
    this.#at(-WARM_UP_MS, () =>
      this.#send(this.#invoke('warm-up'), this.#isolateFor(0), `${SITE}/pages/`, {}),
    );
    for (const incident of incidents) this.#at(incident.atMs, () => this.#cause(incident));
    for (const [number, visit] of visits.entries()) this.#at(visit.atMs, () => this.#visit(visit, number));

    const lastAt = this.#startAt + Math.max(...[...visits, ...incidents].map(({ atMs }) => atMs));
    await pause(lastAt + GRAIN_MS - now());
    while (this.#unanswered.size > 0 && now() < lastAt + TIMEOUT_MS) await pause(500);
    await pause(AFTERMATH_MS);
    for (const invocation of this.#invocations) invocation.kill();
    for (const name of this.#unanswered) this.#outcome.wrong.push(`${name} got no response`);
    return this.#outcome;
  }

  get #nowMs(): number {
    return now() - this.#startAt;
  }

  #at(atMs: number | undefined, action: () => unknown): void {
    if (atMs !== undefined) setTimeout(action, atMs - this.#nowMs);
  }

  #log(text: string, who = currentInvocation()?.name): void {
    recordActivity();
    this.#outcome.trace.push(`${`${this.#nowMs}`.padStart(6)} ${who} ${text}`);
  }

  #newIsolate(center: number): Isolate {
    const { ROUNDEL_ONE_MACHINE: _, ...worldwide } = this.#env;
    const ORIGIN = {
      fetch: (input: RequestInfo, init?: RequestInit) => this.#fetch(new Request(input, init)),
    };
    return {
      center,
      edge: separateEdge(meteredEnv({ ...worldwide, ORIGIN, ROUNDEL_SLICES: bucketOf(this.#slices) })),
    };
  }

  #isolateFor(number: number): Isolate {
    const { centers } = this.#cell.layout;
    if (centers !== null) return this.#newIsolate(centers[number % centers.length] as number);
    this.#shared ??= this.#newIsolate(0);
    return this.#shared;
  }

  #invoke(name: string): Invocation {
    const invocation = new Invocation(name);
    this.#invocations.push(invocation);
    return invocation;
  }

  #send(invocation: Invocation, { edge, center }: Isolate, url: string, init: RequestInit) {
    const cf = { colo: `DC${center}`, ...REGION_LOCATIONS[regionOf(center)] };
    const request = new Request(url, { ...init, cf });
    request.headers.set('cf-connecting-ip', `2001:db8:${this.#invocations.length}::1`);
    const exchange = async (context: ExecutionContext) => {
      this.#log(`sends ${request.method} in ${cf.colo}`);
      const response = await serve(request, edge, context);
      const body = new TextDecoder().decode(await response.arrayBuffer());
      this.#log(`gets ${response.status} ${response.headers.get('cache-status') ?? ''}`);
      return { response, body };
    };
    return inCenter(center, () => invocation.run(exchange)).finally(() => invocation.close());
  }

  async #visit(visit: Visit, number: number): Promise<void> {
    const { atMs, method = 'GET', page = '' } = visit;
    const name = `visitor-${number}`;
    const request = { atMs, method, page, headers: { 'user-agent': name, ...visit.headers }, isFirst: false };
    const invocation = this.#invoke(name);
    const client = new AbortController();
    this.#at(visit.killedAtMs, () => invocation.kill());
    this.#at(visit.leavesAtMs, () => {
      invocation.run(() => client.abort());
      invocation.close();
    });
    const isolate = visit.isElsewhere ? this.#newIsolate(OTHER_CENTER) : this.#isolateFor(number);
    const right = visit.gets ?? this.#cell.scenario.origin(request);
    if (!visit.isIgnored) this.#unanswered.add(name);
    const difference = await this.#send(invocation, isolate, page ? `${this.#url}?${page}` : this.#url, {
      ...request,
      body: method === 'POST' ? 'name=value' : null,
      signal: client.signal,
    }).then(({ response, body }) => differenceOf(response, body, right, request), String);
    if (!this.#unanswered.delete(name)) return;
    if (difference !== null) this.#outcome.wrong.push(`${name} got ${difference}`);
    if (atMs >= 0) this.#outcome.waitMs = Math.max(this.#outcome.waitMs, this.#nowMs - atMs);
  }

  async #cause({ type, atMs }: Incident): Promise<void> {
    if (type === 'slices lost') this.#slices.clear();
    else if (type === 'shard down') this.#isShardDown = true;
    else if (type === 'fills refused') this.#refusesFills = true;
    else
      await this.#purge(
        `purge-${atMs}`,
        type === 'purge' ? { urls: [this.#url] } : { tags: [type === 'tag purge' ? 'page' : 'unrelated'] },
      );
  }

  async #purge(name: string, selection: object): Promise<void> {
    this.#unanswered.add(name);
    const { response } = await this.#send(
      this.#invoke(name),
      this.#isolateFor(0),
      `${SITE}/_roundel/v1/purge`,
      {
        method: 'POST',
        headers: {
          authorization: `Bearer ${this.#env.ROUNDEL_ADMIN_TOKEN}`,
          'content-type': 'application/json',
        },
        body: JSON.stringify(selection),
      },
    );
    this.#unanswered.delete(name);
    if (!response.ok) this.#outcome.wrong.push(`${name} got ${response.status}`);
  }

  async #fetch({ url, method, headers, signal }: Request): Promise<Response> {
    if (new URL(url).pathname !== new URL(this.#url).pathname)
      return new Response('Another page', { headers: { 'cache-control': 'max-age=86400' } });
    const atMs = this.#nowMs;
    const isFirst = atMs >= 0 && method !== 'POST' && this.#outcome.fetches++ === 0;
    const page = new URL(url).search.slice(1);
    const request = { atMs, method, page, headers: Object.fromEntries(headers), isFirst };
    const reply = this.#cell.scenario.origin(request);
    this.#log(`FETCHES ${method} ${headers.get('range') ?? ''} ${headers.get('if-none-match') ?? ''}`);
    await untilAborted(
      travel(HOME, () => pause(this.#enqueue(reply.takesMs))),
      signal,
    );
    const response = responseOf(reply, request);
    this.#log(`fetched ${response.status} "${reply.content}"`);
    return response;
  }

  /** Returns the time until the reply is rendered. A worker does not notice that its client has left. */
  #enqueue(takesMs: number): number {
    const { workers } = this.#cell.scenario;
    if (workers === undefined || takesMs === 0) return takesMs;
    const freeAt = this.#freeAt.length < workers ? 0 : (this.#freeAt.shift() ?? 0);
    const endsAt = Math.max(now(), freeAt) + takesMs;
    this.#freeAt.push(endsAt);
    this.#freeAt.sort((a, b) => a - b);
    return endsAt - now();
  }

  async call(call: ObjectCall): Promise<unknown> {
    if (call.binding !== 'SHARD_REPLICA') return deliverCall(call);
    if (this.#tracesCalls) this.#log(`  > ${call.id.name} ${call.method} ${textOf(call.args)}`);
    if (this.#isShardDown)
      return travel(HOME, () =>
        Promise.reject(Object.assign(new Error('Network connection lost.'), { retryable: true })),
      );
    if (this.#refusesFills && textOf(call.args).includes('"type":"fill"'))
      throw Object.assign(new Error('Durable Object is overloaded.'), { overloaded: true });
    const result = await deliverCall(call);
    if (this.#tracesCalls) this.#log(`  < ${call.method} ${textOf(result)}`);
    return result;
  }
}

const textOf = (value: unknown): string =>
  JSON.stringify(value, (_, part) =>
    part instanceof Uint8Array ? `${part.length} bytes` : (part ?? undefined),
  );

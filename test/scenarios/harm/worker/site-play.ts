// Sends a site's visits and purges to the real `serve()`, and records what happens.

import { meteredEnv } from '../../../../tools/world/metered-env.ts';
import { objectsDue } from '../../../../tools/world/metered-object.ts';
import { enableObjectFaults } from '../../../../tools/world/network.ts';
import { advanceTo, now, pause, START_MS } from '../../../../tools/world/virtual-time.ts';
import type { Edge } from '../../../../worker/isolate/edge.ts';
import type { Env } from '../../../../worker/types/env.ts';
import type { History, OwnerView } from '../model/history.ts';
import { Origin } from '../model/origin.ts';
import { type ApiCall, type Purge, type Site, type Visit, WEBHOOK_URL } from '../model/site.ts';
import { send, startEdge } from './isolates.ts';
import { elapsedMs, installOrigin, SERVER_HEADER } from './origin-fetch.ts';

const SITE = 'https://shop.test';
/** This outlasts `timeouts.totalMs`. */
const TIMEOUT_MS = 150_000;
/** Fetches still count for this long after the last response. */
const AFTERMATH_MS = 3_000;

type ProductEvent = Parameters<Edge['telemetry']['event']>[0];

export class SitePlay {
  readonly #site: Site;
  readonly #env: Env;
  readonly #history: History;
  readonly #owner: OwnerView = { startedAt: START_MS, alerts: [], replies: [] };
  readonly #edges = new Map<number, Edge>();
  /** By client. */
  readonly #affinityCookies = new Map<number, string>();

  constructor(site: Site, env: Env) {
    this.#site = site;
    this.#env = env;
    this.#history = { answers: site.visits.map(() => null), fetches: [], events: [] };
  }

  async run(): Promise<History> {
    installOrigin(new Origin(this.#site), this.#history.fetches, this.#site.centers !== null);
    this.#installWebhook();
    enableObjectFaults(this.#site.objectFaults ?? []);
    const { purges, calls = [] } = this.#site;
    const due = objectsDue(this.#env, { hasLatency: true });
    let isOver = false;
    const playing = Promise.all([
      this.#visitAll(),
      this.#deployWithoutSecret(),
      ...purges.map((purge) => this.#purge(purge)),
      ...calls.map((call, index) => this.#call(call, index)),
    ])
      .then(() => this.#readEventLog())
      .finally(() => {
        isOver = true;
      });
    while (!isOver) await advanceTo(now() + 1_000, due);
    await playing;
    return { ...this.#history, owner: this.#owner };
  }

  #installWebhook(): void {
    const toOrigin = globalThis.fetch;
    globalThis.fetch = async (input, init) => {
      if (input !== WEBHOOK_URL) return toOrigin(input, init);
      this.#owner.alerts.push({ ...JSON.parse(String(init?.body)), atMs: elapsedMs() });
      return new Response(null, { status: 204 });
    };
  }

  async #deployWithoutSecret(): Promise<void> {
    const { withoutSecret } = this.#site;
    if (withoutSecret === undefined) return;
    const envs = [this.#env, meteredEnv(this.#env)];
    await pause(withoutSecret.fromMs);
    for (const env of envs) Reflect.deleteProperty(env, 'HOOK');
    this.#edges.clear();
    await pause(withoutSecret.untilMs - elapsedMs());
    for (const env of envs) Reflect.set(env, 'HOOK', WEBHOOK_URL);
    this.#edges.clear();
  }

  async #call({ atMs, ...call }: ApiCall, index: number): Promise<void> {
    await pause(atMs);
    this.#owner.replies[index] = await this.#callApi(call);
  }

  async #visitAll(): Promise<void> {
    const visiting: Promise<void>[] = [];
    for (const [index, visit] of this.#site.visits.entries()) {
      if (visit.atMs > elapsedMs()) await pause(visit.atMs - elapsedMs());
      visiting.push(this.#visit(visit, index));
    }
    await Promise.race([Promise.all(visiting), pause(TIMEOUT_MS)]);
    await pause(AFTERMATH_MS);
  }

  async #visit({ client, method, target, cookies, isolate, signsIn }: Visit, index: number): Promise<void> {
    const cookie = cookies
      .map((name) => `${name}=${client}`)
      .concat(this.#affinityCookies.get(client) ?? [])
      .join('; ');
    const body = method === 'POST' ? 'item=tea' : null;
    const { status, headers } = await this.#send(`${index}`, isolate, target, {
      method,
      body,
      headers: {
        'user-agent': `browser/${client}`,
        'cf-connecting-ip': `2001:db8:${client.toString(16)}::1`,
        ...(cookie && { cookie }),
        ...(body && { 'content-length': `${body.length}` }),
      },
    });
    const affinity = headers.get('set-cookie')?.split(';')[0];
    if (signsIn && affinity) this.#affinityCookies.set(client, affinity);
    const cacheStatus = headers.get('cache-status') ?? '';
    this.#history.answers[index] = {
      atMs: elapsedMs(),
      status,
      server: headers.get(SERVER_HEADER),
      cacheStatus,
    };
  }

  async #purge({ atMs, target }: Purge): Promise<void> {
    await pause(atMs);
    await this.#callApi({
      method: 'POST',
      path: 'purge',
      body: target === undefined ? { all: true } : { urls: [SITE + target] },
    });
  }

  /** Only the log has the events of Durable Objects. */
  async #readEventLog(): Promise<void> {
    enableObjectFaults([]);
    const { events } = await this.#callApi<{ events: ProductEvent[] }>({ path: 'events?limit=500' });
    const known = new Set(this.#history.events.map(({ type, atMs }) => `${type} ${START_MS + atMs}`));
    for (const event of events) if (!known.has(`${event.type} ${event.at}`)) this.#record(event, null);
  }

  #record({ at, type, subject, detail }: ProductEvent, isolate: number | null): void {
    this.#history.events.push({ atMs: at - START_MS, isolate, type, subject, detail });
  }

  async #callApi<T>({ method = 'GET', path, body, mayFail }: Omit<ApiCall, 'atMs'>): Promise<T> {
    const { status, text } = await this.#send('operator', 0, `/_roundel/v1/${path}`, {
      headers: {
        authorization: `Bearer ${this.#env.ROUNDEL_ADMIN_TOKEN}`,
        'content-type': 'application/json',
      },
      method,
      ...(body && { body: JSON.stringify(body) }),
    });
    if (status >= 300 && !mayFail) throw new Error(`The call of ${path} got ${status}: ${text}`);
    return JSON.parse(text || 'null');
  }

  #send(name: string, isolate: number, target: string, init: RequestInit) {
    const edge = this.#edges.get(isolate) ?? this.#start(isolate);
    return send(name, { edge, isolate, center: this.#site.centers?.[isolate] }, SITE + target, init);
  }

  #start(isolate: number): Edge {
    const edge = startEdge(this.#env, this.#site.centers !== null);
    // The log does not say in which isolate a circuit is open.
    const log = edge.telemetry.event.bind(edge.telemetry);
    edge.telemetry.event = (event, context) => {
      this.#record(event, isolate);
      log(event, context);
    };
    this.#edges.set(isolate, edge);
    return edge;
  }
}

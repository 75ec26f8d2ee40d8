// The Workers to which the product is compared, on the same runtime. One answers by itself, one only passes requests
// on, and one stores what it has fetched. They share one workerd, because each round sends requests to only one of
// them.
import { BODY_BYTES } from './plain-answer.ts';
import { startPlainWorkerd } from './plain-workerd.ts';

export interface BareWorkers {
  readonly pid: number;
  /** Without a slash at the end. */
  readonly constantUrl: string;
  readonly passThroughUrl: string;
  /** Stores every answer by its URL for ever. */
  readonly keepingUrl: string;
  stop(): Promise<void>;
}

const constant = `const body = 'x'.repeat(${BODY_BYTES});
export default { fetch: () => new Response(body) };`;

/**
 * The shortest possible proxy. It cuts the path out of the text because parsing the URL would cost more than
 * everything else.
 */
const passThrough = (origin: string) => `const origin = ${JSON.stringify(origin)};
export default { fetch: (request) => fetch(origin + request.url.slice(request.url.indexOf('/', 8)), request) };`;

/** The smallest possible cache. It is in the isolate's memory because plain workerd has no Cache API. */
const keeping = (origin: string) => `const origin = ${JSON.stringify(origin)};
const kept = new Map();
export default {
  async fetch(request) {
    const { url } = request;
    let found = kept.get(url);
    if (found === undefined) {
      const response = await fetch(origin + url.slice(url.indexOf('/', 8)), request);
      found = { body: await response.arrayBuffer(), headers: [...response.headers] };
      kept.set(url, found);
    }
    return new Response(found.body, { headers: found.headers });
  },
};`;

/** `origin` is the URL to which the other Workers pass requests on, without a slash at the end. */
export async function startBareWorkers(origin: string): Promise<BareWorkers> {
  const { pid, urlOf, stop } = await startPlainWorkerd([
    { name: 'constant', source: constant },
    { name: 'pass-through', source: passThrough(origin) },
    { name: 'keeping', source: keeping(origin) },
  ]);
  return {
    pid,
    constantUrl: urlOf('constant'),
    passThroughUrl: urlOf('pass-through'),
    keepingUrl: urlOf('keeping'),
    stop,
  };
}

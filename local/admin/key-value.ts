// `roundel kv`: reads, writes and watches key-value pairs from the command line.
import { Buffer } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { plain, visible } from '../../core/text/plain-text.ts';
import { StartError } from '../support/start-error.ts';
import type { Api } from './call-api.ts';
import { type Output, show } from './look.ts';
import { table } from './tables.ts';

/** Before a watch that has ended is opened again. */
const AGAIN_MS = 1_000;

const pathOf = (namespace: string, key?: string): string =>
  `/v1/kv/${encodeURIComponent(namespace)}${key === undefined ? '' : `/${encodeURIComponent(key)}`}`;

interface Value {
  readonly value?: string;
  readonly valueBase64?: string;
}

const bytesOf = ({ value = '', valueBase64 }: Value): Buffer =>
  valueBase64 === undefined ? Buffer.from(value) : Buffer.from(valueBase64, 'base64');

/** Prints the value byte for byte, but to a terminal only as text that cannot control it. */
export async function getPair(api: Api, output: Output, namespace: string, key: string): Promise<void> {
  const body = JSON.stringify({ ops: [{ op: 'get', key }] });
  const { results } = await api.json<{
    readonly results: readonly (Value & { readonly status: number; readonly etag?: string })[];
  }>(pathOf(namespace), { method: 'POST', body });
  const [found] = results;
  if (found?.status !== 200) throw noSuchPair(namespace, key);
  const { status: _, ...pair } = found;
  if (output.json) output.write(`${JSON.stringify({ key, ...pair })}\n`);
  else if (process.stdout.isTTY)
    output.write(`${bytesOf(pair).toString().split('\n').map(visible).join('\n')}\n`);
  else process.stdout.write(bytesOf(pair));
}

/** `value`: null = standard input. */
export async function putPair(
  api: Api,
  [namespace, key]: readonly [string, string],
  value: string | null,
  ttl: number | undefined,
): Promise<void> {
  const query = ttl === undefined ? '' : `?ttl=${ttl}`;
  const body = value ?? readFileSync(0);
  const headers: Record<string, string> =
    value === null ? {} : { 'content-type': 'text/plain; charset=utf-8' };
  await api.text(pathOf(namespace, key) + query, { method: 'PUT', body, headers });
}

export async function deletePair(api: Api, namespace: string, key: string): Promise<void> {
  const { status } = await api.text(pathOf(namespace, key), { method: 'DELETE', allowed: [404] });
  if (status === 404) throw noSuchPair(namespace, key);
}

const noSuchPair = (namespace: string, key: string) =>
  new StartError(`There is no key ${JSON.stringify(key)} in the namespace ${JSON.stringify(namespace)}`);

interface Page {
  readonly keys: readonly { readonly key: string; readonly bytes: number }[];
  readonly cursor: string | null;
}

export async function listPairs(api: Api, output: Output, namespace: string, prefix: string): Promise<void> {
  const keys: Page['keys'][number][] = [];
  for (let cursor: string | null = ''; cursor !== null; ) {
    const query = new URLSearchParams({
      limit: '1000',
      ...(prefix && { prefix }),
      ...(cursor && { cursor }),
    });
    const page: Page = await api.json(`${pathOf(namespace)}?${query}`);
    keys.push(...page.keys);
    ({ cursor } = page);
  }
  show(output, { keys }, () =>
    table(
      ['key', 'bytes'],
      keys.map(({ key, bytes }) => [key, bytes]),
    ),
  );
}

/** Prints a line for each change, until the command is ended. A connection that ends is opened again without a gap. */
export async function watchPairs(
  api: Api,
  output: Output,
  namespace: string,
  prefix: string,
): Promise<never> {
  const query = new URLSearchParams({ watch: '1', ...(prefix && { prefix }) });
  for (let lastId = ''; ; ) {
    const headers: Record<string, string> = lastId === '' ? {} : { 'last-event-id': lastId };
    for await (const { type, data, id } of api.events(`${pathOf(namespace)}?${query}`, headers)) {
      if (type !== null)
        output.write(output.json ? `${JSON.stringify({ type, ...data })}\n` : lineOf(type, data));
      lastId = id ?? lastId;
    }
    await new Promise((resolve) => setTimeout(resolve, AGAIN_MS));
  }
}

function lineOf(type: string, { key = '', ...pair }: Value & { readonly key?: string }): string {
  if (type === 'reset') return 'reset  Too much has changed since: read everything again\n';
  const isTold = pair.value !== undefined || pair.valueBase64 !== undefined;
  return `${type}  ${plain(key)}${isTold ? `  ${plain(bytesOf(pair).toString())}` : ''}\n`;
}

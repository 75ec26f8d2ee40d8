// `roundel kv`: reads, writes and watches key-value data from the command line.
import { Buffer } from 'node:buffer';
import { readFileSync } from 'node:fs';
import type { BatchResult, GroupList, KeyList, NamespaceList } from '../../../core/control-plane/api/kv.ts';
import { valueText } from '../../../core/support/bytes/value-text.ts';
import { plain, visible } from '../../../core/support/text/plain-text.ts';
import { sleep } from '../../../runtime/waiting.ts';
import { type ApiClient, ApiError, kvPath } from '../../../worker/api/client.ts';
import { isTransient } from '../../backup/with-retries.ts';
import { causeOf } from '../../support/named-file.ts';
import { StartError, sentenceOf } from '../../support/start-error.ts';
import { Failure, refuseDotSegments } from '../support/failure.ts';
import { type Cli, show } from '../support/output.ts';
import { tableInParts } from '../support/tables.ts';
import { eventsIn } from './event-stream.ts';

/** The delay before a watch that has ended is reopened. */
const RECONNECT_MS = 1_000;

type Value = Pick<BatchResult, 'value' | 'valueBase64'>;

const bytesOf = ({ value = '', valueBase64 }: Value): Buffer =>
  valueBase64 === undefined ? Buffer.from(String(value)) : Buffer.from(valueBase64, 'base64');

/** Prints the value byte for byte, but to a terminal only as text that cannot control it. */
export async function getEntry({ api, output }: Cli, namespace: string, key: string): Promise<void> {
  const entry = await readEntry(api, namespace, key);
  if (output.json) output.write(`${JSON.stringify({ key, ...entry })}\n`);
  else if (process.stdout.isTTY)
    output.write(`${bytesOf(entry).toString().split('\n').map(visible).join('\n')}\n`);
  else process.stdout.write(bytesOf(entry));
}

async function readEntry(
  api: ApiClient,
  namespace: string,
  key: string,
): Promise<Omit<BatchResult, 'status'>> {
  // A batch reaches every key; in a URL, `fetch` would resolve "." and "..".
  const [{ status, ...entry } = { status: 0 }] = await api.batch(namespace, [{ op: 'get', key }]);
  if (status === 200) return entry;
  if (status === 404) throw noSuchKey(namespace, key);
  // A read of its own returns a value that is too large for a batch, and explains any other failure.
  const response = await api.request(kvPath(namespace, key));
  const bytes = await response.arrayBuffer().catch((error: unknown) => {
    throw new StartError(`Cannot read ${JSON.stringify(key)}: ${sentenceOf(error)}`);
  });
  return { etag: response.headers.get('etag'), ...valueText(new Uint8Array(bytes)) };
}

/** `value`: null = standard input. */
export async function putEntry(
  { api, output }: Cli,
  [namespace, key]: readonly [string, string],
  value: string | null,
  ttl: number | undefined,
): Promise<void> {
  refuseDotSegments(namespace, key);
  const body = value ?? standardInput();
  const headers: Record<string, string> =
    value === null ? {} : { 'content-type': 'text/plain; charset=utf-8' };
  const response = await api.request(kvPath(namespace, key), {
    method: 'PUT',
    query: { ttl },
    body,
    headers,
  });
  await response.body?.cancel();
  const stored = { key, etag: response.headers.get('etag'), created: response.status === 201 };
  show(output, stored, () => '');
}

function standardInput() {
  try {
    return readFileSync(0);
  } catch (error) {
    throw new StartError(`Cannot read standard input: ${causeOf(error)}`);
  }
}

export async function deleteEntry({ api, output }: Cli, namespace: string, key: string): Promise<void> {
  refuseDotSegments(namespace, key);
  await api.text(kvPath(namespace, key), { method: 'DELETE' }).catch((error: unknown) => {
    throw error instanceof ApiError && error.code === 'not-found' ? noSuchKey(namespace, key) : error;
  });
  show(output, { key, deleted: true }, () => '');
}

const noSuchKey = (namespace: string, key: string) =>
  new Failure(
    'not-found',
    `There is no key ${JSON.stringify(key)} in the namespace ${JSON.stringify(namespace)}`,
  );

export async function listKeys({ api, output }: Cli, namespace: string, prefix: string): Promise<void> {
  const pages = pagesOf((query) => api.keys(namespace, { ...query, prefix }));
  if (output.json) {
    const keys = (await Array.fromAsync(pages)).flatMap((page) => page.keys);
    return show(output, { keys }, () => '');
  }
  const format = tableInParts();
  let head = [['key', 'bytes']];
  for await (const { keys } of pages) {
    output.write(format([...head, ...keys.map(({ key, bytes }) => [key, bytes])]));
    head = [];
  }
}

/** All namespaces or, with `groupsOf`, the key groups of one namespace. */
export async function allNames(api: ApiClient, groupsOf: string | null): Promise<string[]> {
  return (await Array.fromAsync(namesInPages(api, groupsOf))).flat();
}

async function* namesInPages(api: ApiClient, groupsOf: string | null): AsyncGenerator<readonly string[]> {
  const pages = pagesOf<NamespaceList | GroupList>((query) =>
    groupsOf === null ? api.namespaces(query) : api.groups(groupsOf, query),
  );
  for await (const page of pages) yield 'groups' in page ? page.groups : page.namespaces;
}

async function* pagesOf<Page extends Pick<KeyList, 'cursor'>>(
  read: (query: { limit: number; cursor: string | null }) => Promise<Page>,
): AsyncGenerator<Page> {
  let cursor: string | null = null;
  do {
    const page: Page = await read({ limit: 1_000, cursor });
    yield page;
    ({ cursor } = page);
  } while (cursor !== null);
}

export async function listNames({ api, output }: Cli, groupsOf: string | null): Promise<void> {
  if (output.json) {
    const listed = { [groupsOf === null ? 'namespaces' : 'groups']: await allNames(api, groupsOf) };
    return output.write(`${JSON.stringify(listed)}\n`);
  }
  for await (const names of namesInPages(api, groupsOf))
    output.write(names.map((name) => `${name}\n`).join(''));
}

/** Prints a line for each change. A connection that ends is reopened from the last event, for as long as it takes. */
export async function watchKeys({ api, output }: Cli, namespace: string, prefix: string): Promise<never> {
  let state: 'new' | 'open' | 'lost' = 'new';
  for (let lastId = ''; ; await sleep(RECONNECT_MS)) {
    const headers: Record<string, string> = lastId === '' ? {} : { 'last-event-id': lastId };
    // Replaces the default signal, which is a timeout.
    const { signal } = new AbortController();
    let response: Response;
    try {
      response = await api.request(kvPath(namespace), { query: { watch: 1, prefix }, headers, signal });
    } catch (error) {
      // At first, the address is more likely wrong than the edge restarting.
      if (state === 'new' || !(error instanceof ApiError && isTransient(error))) throw error;
      if (state === 'open') process.stderr.write(`Reconnecting: ${plain(error.message)}\n`);
      state = 'lost';
      continue;
    }
    state = 'open';
    try {
      for await (const { type, data, id } of eventsIn(response)) {
        if (type !== null)
          output.write(output.json ? `${JSON.stringify({ type, ...data })}\n` : lineOf(type, data));
        lastId = id ?? lastId;
      }
    } catch {
      // An aborted connection is reopened too.
    }
  }
}

function lineOf(type: string, { key = '', ...entry }: Value & { readonly key?: string }): string {
  if (type === 'reset') return 'reset  Too much has changed since: read everything again\n';
  const hasValue = entry.value !== undefined || entry.valueBase64 !== undefined;
  return `${type}  ${plain(key)}${hasValue ? `  ${plain(bytesOf(entry).toString())}` : ''}\n`;
}

// `roundel api` and `roundel metrics`: they print what the edge sends, and with `--json` the same as one JSON value.
import { passWarnings } from './support/connection.ts';
import { Failure } from './support/failure.ts';
import { type Cli, show } from './support/output.ts';

const METHODS = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'];

export async function callApi({ api, output }: Cli, words: readonly string[]): Promise<void> {
  const [verb = '', given = '', body] = words;
  const method = verb.toUpperCase();
  if (!METHODS.includes(method))
    throw new Failure('usage', `${JSON.stringify(verb)} is not one of ${METHODS.join(', ')}`);
  if (body !== undefined && (method === 'GET' || method === 'HEAD'))
    throw new Failure('usage', `A ${method} request cannot have a body`);
  const path = given.replace(/^\/?(v1\/)?/, '');
  const text = await api.text(`/v1/${path}`, { method, ...(body === undefined ? {} : { body }) });
  const line = text.endsWith('\n') || text === '' ? text : `${text}\n`;
  const json = parsed(text);
  // A stored value may have a field of that name.
  if (json && !path.startsWith('kv/')) passWarnings(json.value, output.warn);
  // JSON is passed on as it is: parsing would round large integers.
  output.write(output.json && !json ? `${JSON.stringify(text || null)}\n` : line);
}

function parsed(text: string): { readonly value: unknown } | null {
  try {
    return { value: JSON.parse(text) };
  } catch {
    return null;
  }
}

export async function showMetrics({ api, output }: Cli): Promise<void> {
  const text = await api.metrics();
  show(output, { samples: output.json ? samplesIn(text) : [] }, () => text);
}

const SAMPLE = /^(\w+)(?:\{([^\n]*)\})? (\S+)$/s;
const LABEL = /(\w+)="((?:[^"\\]|\\.)*)"/gs;

/** Of Prometheus's text format, which escapes only `\`, `"` and the line feed in a label. */
export function samplesIn(text: string) {
  const unescaped = (value: string) => value.replaceAll(/\\(.)/gs, (_, next) => (next === 'n' ? '\n' : next));
  return text.split('\n').flatMap((line) => {
    const [, name, labels = '', value] = SAMPLE.exec(line) ?? [];
    if (name === undefined) return [];
    const entries = [...labels.matchAll(LABEL)].map(([, label = '', text = '']) => [label, unescaped(text)]);
    return { name, labels: Object.fromEntries(entries) as Record<string, string>, value: Number(value) };
  });
}

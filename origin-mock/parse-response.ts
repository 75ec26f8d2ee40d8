// Parses the response of a script, which is written as it is sent.
import type { FieldLine } from './reply.ts';

interface ScriptedResponse {
  readonly status: number;
  readonly fields: readonly FieldLine[];
  readonly body: string;
}

export function parseResponse(source: string | readonly string[]): ScriptedResponse {
  const text = typeof source === 'string' ? source : source.join('\n');
  const [, head = '', body = ''] = /^([\s\S]*?)(?:\r?\n\r?\n([\s\S]*))?$/.exec(text) ?? [];
  const [first = '', ...lines] = head.split(/\r?\n/).filter((line) => line !== '');
  const status = /^(?:HTTP\/1\.[01] )?([1-9]\d\d)(?: .*)?$/.exec(first)?.[1];
  if (!status) throw new Error(`Cannot use the response: its first line is "${first}", not a status`);
  const fields = lines.map((line): FieldLine => {
    const colon = line.indexOf(':');
    if (colon < 1) throw new Error(`Cannot use the response: "${line}" is not a header line`);
    return [line.slice(0, colon), line.slice(colon + 1).trim()];
  });
  return { status: Number(status), fields, body };
}

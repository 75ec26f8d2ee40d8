// Hands a configuration to the running edge as "the file given at the start": it becomes a new version only if it
// differs from the file last given so, thus a restart does not undo changes made through the API.

import { createHash } from 'node:crypto';
import { StartError } from '../support/start-error.ts';
import type { Control } from '../workerd/serve-edge.ts';

/** `text` is plain JSON; `what` names it in the message of the StartError. `say` hears what is accepted and doubtful. */
export async function adoptConfig(
  control: Control,
  text: string,
  what: string,
  say: (line: string) => void = () => {},
): Promise<void> {
  const digest = documentDigest(text);
  const { status, body } = await control('/v1/config', {
    method: 'PUT',
    headers: { 'Content-Type': 'application/json', 'Roundel-Config-File': digest },
    body: text,
  });
  if (status !== 200) throw new StartError(`Cannot use ${what}: ${status} ${explain(body)}`);
  const { warnings = [] } = JSON.parse(body) as { readonly warnings?: readonly Field[] };
  for (const { path, message } of warnings) say(`warning: ${path}: ${message}`);
}

interface Field {
  readonly path: string;
  readonly message: string;
}

function explain(body: string): string {
  try {
    const problem = JSON.parse(body) as { detail?: string; errors?: Field[] };
    const fields = (problem.errors ?? []).map(({ path, message }) => `${path}: ${message}`);
    return fields.length > 0 ? fields.join('; ') : (problem.detail ?? body);
  } catch {
    return body.slice(0, 300);
  }
}

/** SHA-256, hex, of a JSON text in one canonical form. Throws a SyntaxError for what is not JSON. */
export function documentDigest(text: string): string {
  return createHash('sha256')
    .update(JSON.stringify(JSON.parse(text, inOrder)))
    .digest('hex');
}

function inOrder(_key: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}

// Validates a script.
import { parseResponse } from './parse-response.ts';
import { type Script, scriptSchema } from './schema.ts';

export type { ScriptInput } from './schema.ts';

/** Throws a message that names every wrong field. */
export function parseScript(input: unknown): Script {
  const parsed = scriptSchema.safeParse(input);
  if (!parsed.success) {
    const problems = parsed.error.issues.map(
      (issue) => `${issue.path.join('.') || 'script'}: ${issue.message}`,
    );
    throw new Error(`Cannot use the script: ${problems.join('; ')}`);
  }
  if (parsed.data.answer !== undefined) parseResponse(parsed.data.answer);
  return parsed.data;
}

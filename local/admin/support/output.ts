// How every admin command prints: text for a person, or JSON with `--json`.
import type { CliInvocation } from '../../../core/monitoring/status/status-text.ts';
import { safeJson } from '../../../core/support/text/plain-text.ts';
import type { ApiClient } from '../../../worker/api/client.ts';
import type { Warn } from './connection.ts';

export interface Output extends CliInvocation {
  readonly json: boolean;
  write(text: string): void;
  /** Printed on standard error when the command ends. `path`: of a configuration field, or empty. */
  readonly warn: Warn;
}

/** What a command works with. */
export interface Cli {
  readonly api: ApiClient;
  readonly output: Output;
}

/** Prints `value` as JSON or, without `--json`, as the human-readable `text`. */
export function show<T>({ json, write }: Output, value: T, text: (value: T) => string): void {
  write(json ? `${safeJson(value)}\n` : text(value));
}

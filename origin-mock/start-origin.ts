// Starts scripted origins in this process, for tests and labs that give them their scripts directly.
import { createOrigin, type Origin } from './origin.ts';
import type { ScriptInput } from './script.ts';
import { type OriginServer, type ServeSpec, serveOrigin } from './serve-origin.ts';

export interface OriginSpec extends ServeSpec {
  readonly name?: string;
  readonly seed?: number;
  readonly scripts?: readonly ScriptInput[];
}

export interface RunningOrigin extends Origin, OriginServer {
  /** Adds scripts. Throws a message if one is wrong. */
  script(...scripts: readonly ScriptInput[]): void;
}

export async function startOrigin(spec: OriginSpec = {}): Promise<RunningOrigin> {
  const { name = 'a', seed = 1, scripts = [] } = spec;
  const origin = createOrigin({ name, seed });
  origin.scripts.add(...scripts);
  const server = await serveOrigin(origin, spec);
  return { ...origin, ...server, script: (...added) => origin.scripts.add(...added) };
}

const NAMES = 'abcdefghijklmnopqrstuvwxyz';

/**
 * `startOrigins(4)` starts origins "a" to "d" on free ports. A list of specs gives each origin a name and scripts.
 */
export function startOrigins(count: number | readonly OriginSpec[]): Promise<RunningOrigin[]> {
  const specs = typeof count === 'number' ? Array.from({ length: count }, (): OriginSpec => ({})) : count;
  return Promise.all(
    specs.map((spec, i) => startOrigin({ name: NAMES[i] ?? `origin-${i}`, seed: i + 1, ...spec })),
  );
}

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

// A scripted origin without its sockets: scripts, ledger and control endpoint. It is the same on every runtime.
import { applyConditions } from './conditional.ts';
import { controlReply } from './control.ts';
import { Ledger } from './ledger.ts';
import type { Reply } from './reply.ts';
import { type ArrivedRequest, routeReply } from './routes.ts';
import { ScriptRegistry } from './script-registry.ts';

/** Requests to this path and below control the origin. The ledger does not record them. */
export const CONTROL_PREFIX = '/__origin';

/** How many bytes of a request's body the ledger keeps as text. */
export const BODY_KEPT_BYTES = 65_536;

export interface Origin {
  readonly name: string;
  readonly scripts: ScriptRegistry;
  readonly ledger: Ledger;
  reply(request: ArrivedRequest): Promise<Reply>;
  control(request: ArrivedRequest): Promise<Reply>;
}

export interface OriginParts {
  readonly name: string;
  readonly seed?: number;
  /** The clock for scripts with `during`; by default the runtime's clock. */
  readonly now?: () => number;
}

/** `seed` decides all random latencies and errors: with the same scripts and requests, an origin behaves the same. */
export function createOrigin({ name, seed = 1, now = () => performance.now() }: OriginParts): Origin {
  const scripts = new ScriptRegistry(seed, now);
  const ledger = new Ledger();
  return {
    name,
    scripts,
    ledger,
    async reply(request) {
      return applyConditions(scripts.reply(request, await routeReply(request, name)), request);
    },
    control: (request) => controlReply(request, { name, scripts, ledger }),
  };
}

export function isControl(target: string): boolean {
  return target === CONTROL_PREFIX || /^\/__origin[/?]/.test(target);
}

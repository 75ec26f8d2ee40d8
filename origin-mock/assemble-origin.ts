// A scripted origin without its sockets: scripts, ledger and control endpoint. It is the same on every runtime.
import { applyConditions } from './conditional.ts';
import { controlReply } from './control.ts';
import { Ledger } from './ledger.ts';
import type { Reply } from './reply.ts';
import { type ArrivedRequest, routeReply } from './routes.ts';
import type { ScriptList } from './script-list.ts';

/** Requests to this path and below control the origin. The ledger does not record them. */
export const CONTROL_PREFIX = '/__origin';

/** How many bytes of a request's body the ledger keeps as text. */
export const BODY_KEPT_BYTES = 65_536;

export interface OriginWith<Scripts extends ScriptList = ScriptList> {
  readonly name: string;
  readonly scripts: Scripts;
  readonly ledger: Ledger;
  reply(request: ArrivedRequest): Promise<Reply>;
  control(request: ArrivedRequest): Promise<Reply>;
}

export function assembleOrigin<Scripts extends ScriptList>(
  name: string,
  scripts: Scripts,
): OriginWith<Scripts> {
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

// The lag of this process, which the edge and the Durable Objects in it share.

import type { ConnectProbeResult } from '../core/origins/connect-probe.ts';
import { ProcessLag } from '../core/overload/process-lag.ts';

export const processLag = new ProcessLag();

/** True if a connection may have timed out only because this process was late to see it open. */
export const isSilentByLag = (probe: ConnectProbeResult | undefined, nowMs: number): boolean =>
  probe === 'silent' && processLag.explainsFailure(nowMs, 0);

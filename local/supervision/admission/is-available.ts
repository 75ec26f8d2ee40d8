// Says whether this system has what admission control needs: Linux, `perl`, and a Node that can share ports.
import { canSharePorts } from '../../workerd/shared-port.ts';
import { canCallOnSockets } from '../../workerd/socket-calls.ts';

let isAvailable: Promise<boolean> | undefined;

/** The check spawns a process, so its result is kept. */
export function isAdmissionAvailable(): Promise<boolean> {
  isAvailable ??= canCallOnSockets() ? canSharePorts() : Promise.resolve(false);
  return isAvailable;
}

// Says whether this system has what admission control needs: Linux, `perl`, and a Node that can share ports.
import { canSharePorts } from '../../workerd/shared-port.ts';
import { canCallOnSockets } from '../../workerd/socket-calls.ts';

export const isAdmissionAvailable = async (): Promise<boolean> =>
  canCallOnSockets() && (await canSharePorts());

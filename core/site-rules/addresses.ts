// Checks a client's IP address against a route's allow and deny lists.
import { isInNetworks } from '../http/ip.ts';

export interface AddressLists {
  /** Absent: everybody. Empty: nobody. */
  readonly allow?: readonly string[] | undefined;
  readonly deny?: readonly string[] | undefined;
}

/**
 * Returns null if the client is served. `deny` wins over `allow`. A client without a known address is served only
 * without `allow`.
 */
export function addressRefusal(
  clientIp: string,
  { allow, deny }: AddressLists,
): 'denied' | 'not-allowed' | null {
  if (deny !== undefined && isInNetworks(clientIp, deny)) return 'denied';
  return allow === undefined || isInNetworks(clientIp, allow) ? null : 'not-allowed';
}

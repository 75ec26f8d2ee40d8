// Opens a TCP or TLS socket. The runtime takes the TLS server name from the address, and accepts another one only when a
// plain connection is upgraded.

export interface SocketDestination {
  readonly isTls: boolean;
  readonly hostname: string;
  readonly port: number;
  /** The name for SNI, which the certificate must have. Default: `hostname`. */
  readonly serverName?: string | undefined;
}

interface Upgradable<Socket> {
  readonly opened?: Promise<unknown>;
  readonly closed: Promise<unknown>;
  startTls(options: { expectedServerHostname: string }): Socket;
}

/** `connect` is that of cloudflare:sockets. The caller must observe `opened` and `closed` of the result. */
export function openSocket<Socket extends Upgradable<Socket>>(
  connect: (
    address: { hostname: string; port: number },
    options: { secureTransport: string; allowHalfOpen: boolean },
  ) => Socket,
  { isTls, hostname, port, serverName }: SocketDestination,
): Socket {
  const isNamed = isTls && serverName !== undefined;
  const secureTransport = isNamed ? 'starttls' : isTls ? 'on' : 'off';
  const socket = connect({ hostname, port }, { secureTransport, allowHalfOpen: true });
  if (!isNamed) return socket;
  // The upgraded socket reports the same failures.
  socket.opened?.catch(() => {});
  socket.closed.catch(() => {});
  return socket.startTls({ expectedServerHostname: serverName });
}

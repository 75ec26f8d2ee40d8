// Which clients the supervisor finds to have closed their connections, on real sockets.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { networkInterfaces } from 'node:os';
import { describe, expect, it, onTestFinished } from 'vitest';
import { closedPeers } from '../../../local/workerd/closed-clients-service.ts';
import { canCallOnSockets } from '../../../local/workerd/socket-calls.ts';
import { onlyIf } from '../../support/runner/only-if.ts';

const hasIpv6 = Object.values(networkInterfaces()).some((all) =>
  all?.some(({ address }) => address === '::1'),
);

async function listen(host: string, port = 0) {
  const server = createServer({ allowHalfOpen: true }).listen(port, host);
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const address = { host, port: (server.address() as AddressInfo).port };
  const open = async (options = {}) => {
    const client = connect({ ...address, ...options });
    const [[accepted]] = (await Promise.all([once(server, 'connection'), once(client, 'connect')])) as [
      [Socket],
      unknown,
    ];
    onTestFinished(() => void [client.destroy(), accepted.destroy()]);
    return { port: client.localPort, close: () => [client.end(), once(accepted.resume(), 'end')][1] };
  };
  return { port: address.port, open };
}

describe('on Linux', onlyIf(canCallOnSockets, 'needs Linux'), () => {
  it.each(hasIpv6 ? ['127.0.0.1', '::1', '::ffff:127.0.0.1'] : ['127.0.0.1'])(
    'lists the peers that have closed a connection to our port on %s',
    async (host) => {
      const [ours, other] = [await listen(host), await listen(host)];
      const [closed, elsewhere] = [await ours.open(), await other.open(), await ours.open()];
      await Promise.all([closed.close(), elsewhere.close()]);
      expect(await closedPeers([ours.port])).toEqual([`${host.replace('::ffff:', '')}:${closed.port}`]);
    },
  );

  it('omits a peer that has another connection from the same port', async () => {
    const [first, second] = [await listen('127.0.0.1'), await listen('127.0.0.1')];
    const closed = await first.open({ localAddress: '127.0.0.1' });
    await closed.close();
    expect(await closedPeers([first.port, second.port])).toHaveLength(1);
    await second.open({ localAddress: '127.0.0.1', localPort: closed.port });
    expect(await closedPeers([first.port, second.port])).toEqual([]);
  });
});

// The servers and the bucket of a cluster, as the server that serves this page sees them.
import { status } from '../../api/feeds.ts';
import { useFeed } from '../../api/hooks.ts';
import { Section } from '../../parts/section.tsx';
import { Sign } from '../../parts/sign.tsx';

export function Servers() {
  const cluster = useFeed(status).value?.cluster;
  if (cluster === undefined) return null;
  const { server, servers, bucket } = cluster;
  return (
    <Section title="Cluster" note={`as seen from ${server}`}>
      <ul class="servers">
        {servers.map(({ address, isReachable }) => (
          <Member key={address} kind="Server" address={address} isReachable={isReachable} />
        ))}
        <Member kind="Bucket" address={bucket.url} isReachable={bucket.isReachable} />
      </ul>
    </Section>
  );
}

function Member({
  kind,
  address,
  isReachable,
}: Readonly<{ kind: string; address: string; isReachable: boolean }>) {
  return (
    <li>
      <Sign name={isReachable ? 'ok' : 'bad'} /> {kind} <code>{address}</code>{' '}
      {isReachable ? <span class="soft">is reachable</span> : <b class="bad">is unreachable</b>}
    </li>
  );
}

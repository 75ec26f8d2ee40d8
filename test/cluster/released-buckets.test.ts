// What a cluster has stored with a release opens completely in today's product. The servers start with empty disks, so
// all that they find comes from the bucket.
import { join } from 'node:path';
import { afterAll, beforeAll, describe } from 'vitest';
import { Cluster } from '../../tools/bench/torture/cluster/servers.ts';
import { type Store, startStore } from '../../tools/bench/torture/cluster/store.ts';
import type { CallOptions } from '../../worker/api/client.ts';
import { loadBucket } from '../states/bucket-archive.ts';
import { CLUSTERS, heldBy, STATES, testsOfHeldState } from '../states/held-tests.ts';
import type { AdminInit } from '../support/product/product.ts';
import { programPath } from '../support/programs/program-path.ts';
import { FOR_RELEASE } from '../support/runner/tiers.ts';

/** CI opens each storage format once. It leaves out these buckets, whose format another one has too. */
const OF_REPEATED_FORMAT = ['v0.7.0-cluster', 'v0.8.0-cluster'];

for (const name of CLUSTERS)
  describe(`the bucket ${name}`, OF_REPEATED_FORMAT.includes(name) ? FOR_RELEASE : {}, () => testsOf(name));

function testsOf(name: string): void {
  let store: Store;
  let cluster: Cluster;

  beforeAll(async () => {
    store = await startStore(programPath('minio'));
    await loadBucket(store, join(STATES, name, 'bucket.tar.gz'));
    // No start may replace the stored configuration with this one.
    cluster = new Cluster(store, { config: {} });
  });
  afterAll(async () => {
    await cluster?.close();
    await store?.stop();
  });

  const product = () => {
    const { url, api } = cluster.servers[0].running;
    return { url, api, admin: (path: string, init?: AdminInit) => api.send(path, init as CallOptions) };
  };
  testsOfHeldState(heldBy(name), () => cluster.start(), product, { isCluster: true });
}

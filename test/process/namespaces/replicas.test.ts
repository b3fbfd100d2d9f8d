import { afterEach, beforeAll, expect, test } from 'vitest';
import { Application } from '../../support/namespaces/application.ts';
import { describeWithHosts } from '../../support/namespaces/availability.ts';
import { Authority } from '../../support/namespaces/certificates.ts';
import type { Host } from '../../support/namespaces/host.ts';
import { HostedCluster } from '../../support/namespaces/hosted-cluster.ts';
import { Network } from '../../support/namespaces/network.ts';
import { underLoad } from '../../support/namespaces/under-load.ts';
import { SOON } from '../../support/processes/replicas.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* A replica's host is not a server: nobody can count on its address, or connect to it. */

const root = directoryForFile('replica-hosts');

describeWithHosts('a replica', () => {
  let network: Network;
  let authority: Authority;
  let cluster: HostedCluster;
  let tables = 0;

  /** Its certificate names neither its host nor its IP address, and shares no name with those of the members. */
  const startReplica = (host: Host) =>
    Application.open(host, {
      QUORATE_REPLICA: '1',
      QUORATE_SERVERS: cluster.servers,
      QUORATE_DIR: host.name,
      ...authority.issue(host.name, 'DNS:elsewhere.example'),
    });

  /** Writes as the operator, and waits until the replica's own data has that write. */
  async function expectToFollow(replica: Application): Promise<void> {
    const table = `news${++tables}`;
    await cluster.output('shell', 'app', `create table ${table} as select 'fresh' as text`);
    const read = () => replica.local(`select text from ${table}`);
    await expect.poll(read, SOON).toEqual([{ text: 'fresh' }]);
  }

  beforeAll(async () => {
    network = await Network.create(root);
    authority = new Authority(root);
    cluster = await HostedCluster.start(network, { tlsOf: (name) => authority.issue(name) });
  });

  afterEach(async () => {
    network.heal();
    await cluster.settle();
  });

  test('that accepts no connections gets the data, also from the next leader', async () => {
    const host = await network.addHost('behind-nat');
    host.acceptNoConnections();
    await using replica = await startReplica(host);
    await expectToFollow(replica);
    await cluster.lead(cluster.hosts[1]);
    await expectToFollow(replica);
  });

  test('whose IP address changes goes on getting the data', async () => {
    const host = await network.addHost('roaming');
    await using replica = await startReplica(host);
    await expectToFollow(replica);
    network.assignNewAddress(host);
    await expectToFollow(replica);
  });

  test('that is cut off from the leader reads and writes through a follower, and then follows again', async () => {
    const host = await network.addHost('cut-off');
    await using replica = await startReplica(host);
    await expectToFollow(replica);
    await underLoad(replica, async (writesGoOn) => {
      network.separate(host, cluster.hosts[0]);
      await writesGoOn();
      await cluster.output('shell', 'app', "create table missed as select 'fresh' as text");
      expect(await replica.query('select text from missed')).toEqual([{ text: 'fresh' }]);
      network.heal();
      await expect.poll(() => replica.firstHopAmong(cluster.hosts), SOON).toBe('n1');
    });
    await expectToFollow(replica);
  });
});

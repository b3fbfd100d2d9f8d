import { afterEach, beforeAll, expect, test } from 'vitest';
import { Application } from '../../support/namespaces/application.ts';
import { describeWithHosts } from '../../support/namespaces/availability.ts';
import { SHARED_CERTIFICATE } from '../../support/namespaces/certificates.ts';
import type { Host } from '../../support/namespaces/host.ts';
import { HostedCluster } from '../../support/namespaces/hosted-cluster.ts';
import { Network } from '../../support/namespaces/network.ts';
import { SOON } from '../../support/processes/replicas.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* The hosts have only IPv6 addresses, and the members are known by addresses such as [fd77::1]:9001. */

const root = directoryForFile('ipv6');

describeWithHosts('with IPv6', () => {
  let network: Network;
  let cluster: HostedCluster;
  let client: Host;
  let env: NodeJS.ProcessEnv;

  beforeAll(async () => {
    network = await Network.create(root, 6);
    cluster = await HostedCluster.start(network);
    client = await network.addHost('client');
    env = { QUORATE_SERVERS: cluster.servers, ...SHARED_CERTIFICATE };
  });

  afterEach(() => network.heal());

  test('the members form a cluster, and a client writes to its leader', async () => {
    expect(await cluster.output('status')).toMatch(/^\[fd77::1\]:9001 +leader/m);
    await using application = await Application.open(client, env);
    await expect.poll(() => application.firstHopAmong(cluster.hosts), SOON).toBe('n1');
  });

  test('a replica gets the data', async () => {
    const asReplica = { ...env, QUORATE_REPLICA: '1', QUORATE_DIR: 'replica' };
    await using replica = await Application.open(client, asReplica);
    await replica.execute("create table news as select 'fresh' as text");
    const read = () => replica.local('select text from news');
    await expect.poll(read, SOON).toEqual([{ text: 'fresh' }]);
  });

  test('a follower relays to the leader', async () => {
    const [leader, , unreachable] = cluster.hosts;
    network.separate(client, leader, unreachable);
    await using application = await Application.open(client, env);
    expect(await application.firstHopAmong(cluster.hosts)).toBe('n2');
  });
});

import { beforeAll, beforeEach, expect, test } from 'vitest';
import { Application } from '../../support/namespaces/application.ts';
import { describeWithHosts } from '../../support/namespaces/availability.ts';
import { SHARED_CERTIFICATE } from '../../support/namespaces/certificates.ts';
import { HostedCluster } from '../../support/namespaces/hosted-cluster.ts';
import { Network } from '../../support/namespaces/network.ts';
import { underLoad } from '../../support/namespaces/under-load.ts';
import { SOON } from '../../support/processes/replicas.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* A member's host gets another IP address, and its name follows, as when a pod is replaced. */

const root = directoryForFile('changed-address');

describeWithHosts('a changed IP address', () => {
  let network: Network;
  let cluster: HostedCluster;
  let application: Application;

  beforeAll(async () => {
    network = await Network.create(root);
    cluster = await HostedCluster.start(network, { flags: ['--bind', '0.0.0.0:9001'] });
    const env = { QUORATE_SERVERS: cluster.servers, ...SHARED_CERTIFICATE };
    application = await Application.open(await network.addHost('client'), env);
  });

  beforeEach(() => cluster.settle());

  test('of a running leader loses no write, and the client finds the new one', async () => {
    const [leader] = cluster.hosts;
    await underLoad(application, async (writesGoOn) => {
      network.assignNewAddress(leader);
      await writesGoOn();
      await cluster.settle();
      await expect.poll(() => application.firstHopAmong(cluster.hosts), SOON).toBe('n1');
    });
  });

  test('of a follower that restarts lets it count for the majority again', async () => {
    const [, moved, other] = cluster.hosts;
    await underLoad(application, async () => {
      network.assignNewAddress(moved);
      await cluster.programOn(moved).stop('SIGKILL');
      await cluster.startMember(moved);
      await cluster.untilHealthy();
      await cluster.programOn(other).stop('SIGKILL');
    });
  });
});

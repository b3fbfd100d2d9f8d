import { afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import type { Application } from '../../support/namespaces/application.ts';
import { describeWithHosts } from '../../support/namespaces/availability.ts';
import type { Host } from '../../support/namespaces/host.ts';
import { HostedCluster } from '../../support/namespaces/hosted-cluster.ts';
import { Network } from '../../support/namespaces/network.ts';
import { underLoad } from '../../support/namespaces/under-load.ts';
import { SOON, TLS_FLAGS } from '../../support/processes/replicas.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* Each member is embedded in an application. Two of them lose each other, and both still reach the third. */

const root = directoryForFile('member-partitions');
const HTTP = '127.0.0.1:8080';

describeWithHosts('embedded members', () => {
  let network: Network;
  let cluster: HostedCluster;
  let n1: Host;
  let n2: Host;
  let n3: Host;
  let applications: Application[];

  // The shared certificate does not name the host.
  const check = (host: Host, path: string) =>
    host.healthCheck(`https://${HTTP}${path}`, ['--insecure', ...TLS_FLAGS]);

  beforeAll(async () => {
    network = await Network.create(root);
    cluster = await HostedCluster.plan(network);
    [n1, n2, n3] = cluster.hosts;
    applications = await Promise.all(
      cluster.hosts.map((host) => cluster.embedMember(host, { QUORATE_HTTP: HTTP })),
    );
  });

  beforeEach(() => cluster.settle());
  afterEach(() => network.heal());

  test('a follower that is cut off from the leader serves through the other, but is not ready', async () => {
    const [, cutOff, other] = applications;
    const terms = await cluster.terms();
    const firstHop = () => cutOff.firstHopAmong([n1, n3]);
    await underLoad(cutOff, async (writesGoOn) => {
      network.separate(n2, n1);
      await writesGoOn();
      expect(await firstHop()).toBe('n3');

      // Its own data lacks this table.
      await other.execute("create table news as select 'fresh' as text");
      expect(await cutOff.query('select text from news')).toEqual([{ text: 'fresh' }]);

      await expect.poll(() => check(n2, '/readyz'), SOON).toBe(503);
      await expect.poll(() => check(n2, '/serving'), SOON).toBe(200);
      expect(await check(n2, '/readyz')).toBe(503);

      network.heal();
      await expect.poll(firstHop, SOON).toBe('n1');
      await expect.poll(() => check(n2, '/readyz'), SOON).toBe(200);
    });
    expect(await cluster.terms()).toEqual(terms);
  });

  test('a follower that cannot connect to the leader works through the other', async () => {
    const [, follower] = applications;
    const terms = await cluster.terms();
    const firstHop = () => follower.firstHopAmong([n1, n3]);
    await underLoad(follower, async (writesGoOn) => {
      n1.dropConnectionsFrom(n2);
      await writesGoOn();
      expect(await firstHop()).toBe('n3');
      network.heal();
      await expect.poll(firstHop, SOON).toBe('n1');
    });
    expect(await cluster.terms()).toEqual(terms);
  });

  test('a follower to which the leader cannot connect reads current data, and keeps the direct way', async () => {
    const [leader, follower] = applications;
    const terms = await cluster.terms();
    await underLoad(follower, async () => {
      n2.dropConnectionsFrom(n1);
      await expect.poll(() => check(n2, '/readyz'), SOON).toBe(503);
      await leader.execute("create table latest as select 'fresh' as text");
      expect(await follower.query('select text from latest')).toEqual([{ text: 'fresh' }]);
      await expect.poll(() => follower.firstHopAmong([n1, n3]), SOON).toBe('n1');
    });
    network.heal();
    await cluster.untilHealthy();
    expect(await cluster.terms()).toEqual(terms);
  });

  test.for([
    ['in one direction', () => n3.dropConnectionsFrom(n2)],
    ['in both directions', () => network.separate(n2, n3)],
  ] as const)('followers that lose each other %s serve, and the status warns', async ([, cut]) => {
    const [, follower, other] = applications;
    const terms = await cluster.terms();
    await underLoad(follower, async () => {
      cut();
      await expect
        .poll(() => cluster.quorate('status'), SOON)
        .toMatchObject({
          code: 1,
          stdout: expect.stringMatching(/n[23]:9001 .*reach.* n[23]:9001/),
        });
      await expect.poll(() => follower.firstHopAmong([n1, n3]), SOON).toBe('n1');
      await expect.poll(() => other.firstHopAmong([n1, n2]), SOON).toBe('n1');
    });
    expect(await cluster.terms()).toEqual(terms);
  });
});

import { statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeAll, expect, test } from 'vitest';
import { Application } from '../../support/namespaces/application.ts';
import { describeWithHosts } from '../../support/namespaces/availability.ts';
import { SHARED_CERTIFICATE } from '../../support/namespaces/certificates.ts';
import type { Host } from '../../support/namespaces/host.ts';
import {
  addressOf,
  HEALTHY,
  HostedCluster,
  outputOf,
} from '../../support/namespaces/hosted-cluster.ts';
import { Network } from '../../support/namespaces/network.ts';
import { underLoad } from '../../support/namespaces/under-load.ts';
import { CERT, SOON, TLS_FLAGS } from '../../support/processes/replicas.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* All members reach each other, but a client does not reach them all. */

const root = directoryForFile('client-partitions');

describeWithHosts('a client', () => {
  let network: Network;
  let cluster: HostedCluster;
  let client: Host;
  let leader: Host;
  let followers: Host[];

  const open = (env: NodeJS.ProcessEnv = SHARED_CERTIFICATE) =>
    Application.open(client, { QUORATE_SERVERS: cluster.servers, ...env });

  beforeAll(async () => {
    network = await Network.create(root);
    cluster = await HostedCluster.start(network, { flags: ['--accept-tokens'] });
    [leader, ...followers] = cluster.hosts;
    client = await network.addHost('client');
  });

  afterEach(async () => {
    network.heal();
    await cluster.settle();
  });

  /** A lost answer is the harder case, since the member has executed the request. */
  const LOSSES = [
    ['requests to', (member: Host) => member.dropPacketsFrom(client)],
    ['answers from', (member: Host) => client.dropPacketsFrom(member)],
  ] as const;

  test.for(LOSSES)(
    'whose %s the leader are lost works through a follower, and then directly again',
    async ([, lose]) => {
      await using application = await open();
      const firstHop = () => application.firstHopAmong(cluster.hosts);
      await expect.poll(firstHop, SOON).toBe('n1');
      await underLoad(application, async (writesGoOn) => {
        lose(leader);
        await writesGoOn();
        expect(await firstHop()).toMatch(/n2|n3/);
        network.heal();
        await expect.poll(firstHop, SOON).toBe('n1');
      });
    },
  );

  test.for(LOSSES)('whose %s a follower are lost goes to the leader', async ([, lose]) => {
    lose(followers[0]);
    // The client knows only the followers, and the silent one comes first.
    const servers = followers.map(addressOf).join();
    await using application = await open({ ...SHARED_CERTIFICATE, QUORATE_SERVERS: servers });
    await underLoad(application, async () => {
      await expect.poll(() => application.firstHopAmong(cluster.hosts), SOON).toBe('n1');
    });
  });

  test('that gives up on a write does not find it after it has checked the data', async () => {
    await using application = await open();
    await application.execute('create table payment (id)');
    await expect.poll(() => application.firstHopAmong(cluster.hosts), SOON).toBe('n1');
    leader.dropPacketsFrom(client);
    const paying = application.execute('insert into payment values (1)', [], { timeoutMs: 2_000 });
    await expect(paying).rejects.toMatchObject({ outcome: 'unknown' });
    expect(await application.query('select id from payment')).toEqual([]);
    network.heal();
    // TCP would repeat the request 3 s or 6 s after it was first sent.
    await sleep(5_000);
    expect(await application.query('select id from payment')).toEqual([]);
  });

  test('that misses a member is told that the cluster is healthy', async () => {
    network.separate(client, leader);
    const status = await client.quorate(['status', '-s', cluster.servers, ...TLS_FLAGS]);
    expect(outputOf(status)).toMatch(HEALTHY);
  });

  test('whose relay freezes goes on through the other follower', async () => {
    network.separate(client, leader);
    await using application = await open();
    await underLoad(application, async (writesGoOn) => {
      const name = await application.firstHopAmong(followers);
      const [relay, other] = name === 'n2' ? followers : followers.toReversed();
      cluster.programOn(relay).signal('SIGSTOP');
      try {
        await writesGoOn();
        expect(await application.firstHopAmong(cluster.hosts)).toBe(other.name);
      } finally {
        // It now passes on the requests that it has held, which the client may have sent again.
        cluster.programOn(relay).signal('SIGCONT');
      }
      await cluster.untilHealthy();
    });
  });

  test('has only the rights of its token through a relay, until that is revoked', async () => {
    await cluster.output(
      'shell',
      'app',
      "create table note (text); insert into note values ('hi')",
    );
    const token = (await cluster.output('token', 'add', 'reader', 'app', '--read-only')).trim();
    network.separate(client, leader);
    await using application = await open({ QUORATE_CA: CERT, QUORATE_TOKEN: token });
    const read = () => application.query('select text from note');
    expect(await read()).toEqual([{ text: 'hi' }]);
    await expect(application.execute('delete from note')).rejects.toMatchObject({
      code: expect.stringContaining('SQLITE_READONLY'),
    });

    writeFileSync(join(root, 'token'), token);
    const withToken = ['-s', cluster.servers, '--ca', CERT, '--token-file', 'token'];
    expect(await client.quorate(['shell', ...withToken, 'other', 'select 1'])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('FORBIDDEN'),
    });

    await cluster.output('token', 'remove', 'reader');
    await expect.poll(() => read().catch(({ code }) => code), SOON).toBe('UNAUTHORIZED');
  });

  test('takes a large backup through a relay, which causes no election', async () => {
    const megabytes = 128;
    await using application = await open();
    await application.execute('create table large (data)');
    for (let stored = 0; stored < megabytes; stored += 4)
      await application.execute('insert into large values (randomblob(4 << 20))');
    await cluster.untilHealthy();
    const terms = await cluster.terms();

    network.separate(client, leader);
    const backup = ['backup', '-s', cluster.servers, ...TLS_FLAGS, 'app', 'large.sqlite'];
    outputOf(await client.quorate(backup));
    expect(statSync(join(root, 'large.sqlite')).size).toBeGreaterThan(megabytes << 20);
    expect(await cluster.terms()).toEqual(terms);
  });
});

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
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
import { SOON, TLS_FLAGS } from '../../support/processes/replicas.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* A client reaches only a TCP load balancer, which sends each connection to the next member. */

const root = directoryForFile('load-balancer');
const BALANCER = 'balancer:7000';
/** A command that is repeated so often is likely to begin at each member. */
const ROUNDS = [1, 2, 3];

describeWithHosts('behind a round-robin load balancer', () => {
  let cluster: HostedCluster;
  let client: Host;

  const quorate = async (...args: readonly string[]) =>
    outputOf(await client.quorate([...args, '-s', BALANCER, ...TLS_FLAGS]));

  function addMigration(folder: string, name: string, sql: string): void {
    mkdirSync(join(root, folder), { recursive: true });
    writeFileSync(join(root, folder, `${name}.sql`), sql);
  }

  beforeAll(async () => {
    const network = await Network.create(root);
    cluster = await HostedCluster.start(network);
    const balancer = await network.addHost('balancer');
    await balancer.forward('0.0.0.0:7000', cluster.hosts.map(addressOf));
    client = await network.addHost('client');
    network.separate(client, ...cluster.hosts);
  });

  test('the status is OK', async () => {
    for (const _ of ROUNDS) expect(await quorate('status')).toMatch(HEALTHY);
  });

  test('migrations are applied', async () => {
    for (const round of ROUNDS) {
      addMigration('shop', `000${round}_table`, `create table item${round} (name text);`);
      await quorate('migrate', 'up', '-d', 'shop', '-m', 'shop');
    }
    expect(await quorate('migrate', 'status', '-d', 'shop')).toContain('version 3');
  });

  test('each backup has the write before it, and can be restored', async () => {
    await quorate('shell', 'photos', 'create table photo (data)');
    for (const round of ROUNDS) {
      const [file, restored] = [`${round}.sqlite`, `photos-${round}`];
      await quorate('shell', 'photos', 'insert into photo values (randomblob(2000000))');
      await quorate('backup', 'photos', file);
      await quorate('restore', '--only', 'photos', '--as', restored, file);
      const count = await quorate('shell', restored, "select count(*) || ' photos' from photo");
      expect(count).toContain(`${round} photos`);
    }
  });

  test('a command reaches the very member that it names', async () => {
    const members: { id: string; address: string; answers: boolean }[] = JSON.parse(
      await quorate('cluster', 'list', '--json'),
    );
    expect(members.map(({ answers }) => answers)).toEqual([true, true, true]);
    for (const { id, address } of members) {
      const described = JSON.parse(await quorate('cluster', 'describe', address, '--json'));
      expect(described).toMatchObject([{ state: { id } }]);
    }
  });

  test('connect() follows the leadership from member to member', async () => {
    await using application = await Application.connect(client, BALANCER, SHARED_CERTIFICATE);
    await underLoad(application, async (writesGoOn) => {
      for (const address of cluster.hosts.map(addressOf).toReversed()) {
        // A transfer gives up after an election timeout, which a busy machine can exceed.
        await expect
          .poll(() => quorate('cluster', 'transfer', address), SOON)
          .toContain(`at ${address}`);
        await writesGoOn();
      }
    });
  });

  test('openDatabase loses and doubles nothing through a migration, a rolling restart and a killed leader', async () => {
    const env = { QUORATE_SERVERS: BALANCER, ...SHARED_CERTIFICATE };
    const deploy = () => Application.open(client, env, { name: 'notes', migrations: 'notes' });
    addMigration('notes', '0001_note', 'create table note (text text);');
    addMigration('notes', '0002_ledger', 'create table ledger (id integer primary key, filler);');
    await using older = await deploy();

    await underLoad(older, async (writesGoOn) => {
      addMigration('notes', '0003_author', 'alter table note add author text;');
      await using newer = await deploy();
      await newer.execute("insert into note (text, author) values ('hello', 'Ada')");
      await writesGoOn();

      for (const host of cluster.hosts) {
        expect(await cluster.programOn(host).stop()).toMatchObject({ code: 0 });
        await writesGoOn();
        await cluster.startMember(host);
        await expect.poll(() => quorate('status'), SOON).toMatch(HEALTHY);
      }

      await cluster.settle();
      const [leader] = cluster.hosts;
      await cluster.programOn(leader).stop('SIGKILL');
      await writesGoOn();
      await cluster.startMember(leader);
      await cluster.untilHealthy();
      expect(await newer.query('select author from note')).toEqual([{ author: 'Ada' }]);
    });
  });
});

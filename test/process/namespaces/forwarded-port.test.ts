import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { Application } from '../../support/namespaces/application.ts';
import { describeWithHosts } from '../../support/namespaces/availability.ts';
import { Authority, flagsOf, SHARED_CERTIFICATE } from '../../support/namespaces/certificates.ts';
import type { Host } from '../../support/namespaces/host.ts';
import {
  type ClusterOptions,
  HEALTHY,
  HostedCluster,
  outputOf,
} from '../../support/namespaces/hosted-cluster.ts';
import { Network } from '../../support/namespaces/network.ts';
import { underLoad } from '../../support/namespaces/under-load.ts';
import { SOON, TLS_FLAGS } from '../../support/processes/replicas.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/*
 * A laptop knows no member's name. Its port 7001 leads through a gateway to one follower, as with `kubectl port-forward`
 * or `ssh -L`. These are the set-ups of docs/operate/connect-from-outside.md.
 */

const root = directoryForFile('forwarded-port');
const FORWARDED = '127.0.0.1:7001';
/** Advice that would lose data, and verdicts that only this host's view supports. */
const FALSE_ALARM = /recover|rename|NO MAJORITY|not a member/;

interface SetUp {
  readonly network: Network;
  readonly cluster: HostedCluster;
  readonly laptop: Host;
}

async function setUp(directory: string, options: ClusterOptions = {}): Promise<SetUp> {
  const network = await Network.create(directory);
  const cluster = await HostedCluster.start(network, options);
  const gateway = await network.addHost('gateway');
  await gateway.forward('0.0.0.0:7001', ['n2:9001']);
  const laptop = await network.addHost('laptop', '127.0.0.1 localhost');
  await laptop.forward(FORWARDED, [`${gateway.ip}:7001`]);
  for (const host of cluster.hosts) host.dropPacketsFrom(laptop);
  return { network, cluster, laptop };
}

/** Writes and reads in the shell, which needs the leader. */
async function expectShellToWork(laptop: Host, flags: readonly string[]): Promise<void> {
  const sql = 'create table if not exists visit (x); insert into visit values (6) returning x * 7';
  expect(outputOf(await laptop.quorate(['shell', ...flags, 'app', sql]))).toContain('42');
}

describeWithHosts('a forwarded port, with the shared certificate', () => {
  const flags = ['-s', FORWARDED, ...TLS_FLAGS];
  let network: Network;
  let cluster: HostedCluster;
  let laptop: Host;

  beforeAll(async () => {
    ({ network, cluster, laptop } = await setUp(mkdtempSync(join(root, 'shared-'))));
  });

  test('is enough for connect() and the shell', async () => {
    await using application = await Application.connect(laptop, FORWARDED, SHARED_CERTIFICATE);
    await underLoad(application, () => expectShellToWork(laptop, flags));
  });

  test('is enough for the status, which names the address that it has used', async () => {
    const status = outputOf(await laptop.quorate(['status', ...flags]));
    expect(status).toMatch(HEALTHY);
    expect(status).toContain(`via ${FORWARDED}`);
    expect(status).not.toMatch(FALSE_ALARM);
  });

  test("works if the leader's address leads to the follower too", async () => {
    const tunnelled = await network.addHost('tunnelled', '127.0.0.1 localhost n1 n2 n3');
    await tunnelled.forward('127.0.0.1:9001', [`${cluster.hosts[1].ip}:9001`]);
    await expectShellToWork(tunnelled, ['-s', '127.0.0.1:9001', ...TLS_FLAGS]);
  });

  test('shows which member is down, and advises nothing harmful', async () => {
    await cluster.programOn(cluster.hosts[2]).stop('SIGKILL');
    const status = async () => {
      const { code, stdout } = await laptop.quorate(['status', ...flags]);
      expect.soft(stdout).not.toMatch(FALSE_ALARM);
      return { code, stdout };
    };
    await expect.poll(status, SOON).toEqual({
      code: 1,
      stdout: expect.stringMatching(/2 of 3 voters.*n3:9001 does not answer/s),
    });
    await expectShellToWork(laptop, flags);
  });
});

describeWithHosts('a forwarded port, with a certificate for each node', () => {
  let authority: Authority;
  let cluster: HostedCluster;
  let laptop: Host;

  beforeAll(async () => {
    const directory = mkdtempSync(join(root, 'authority-'));
    authority = new Authority(directory);
    const tlsOf = (name: string) => authority.issue(name, `DNS:quorate,DNS:${name},DNS:localhost`);
    ({ cluster, laptop } = await setUp(directory, { tlsOf, flags: ['--accept-tokens'] }));
  });

  test("is refused unless the node's certificate has the host that was dialled", async () => {
    const tls = flagsOf(authority.issue('laptop'));
    expect(
      await laptop.quorate(['shell', '-s', FORWARDED, ...tls, 'app', 'select 1']),
    ).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('127.0.0.1'),
    });
    await expectShellToWork(laptop, ['-s', 'localhost:7001', ...tls]);
  });

  test("works under any address if the client's certificate shares its first name", async () => {
    const tls = flagsOf(authority.issue('laptop', 'DNS:quorate'));
    await expectShellToWork(laptop, ['-s', FORWARDED, ...tls]);
  });

  test('works with a token', async () => {
    writeFileSync(
      join(laptop.directory, 'token'),
      await cluster.output('token', 'add', 'laptop', 'app'),
    );
    const withToken = ['--ca', 'authority.crt', '--token-file', 'token'];
    await expectShellToWork(laptop, ['-s', 'localhost:7001', ...withToken]);
  });
});

describeWithHosts('a forwarded port, without TLS as in the Compose example', () => {
  test('is enough for the shell and the status', async () => {
    const { laptop } = await setUp(mkdtempSync(join(root, 'insecure-')), {
      tlsOf: () => ({}),
      flags: ['--insecure'],
    });
    await expectShellToWork(laptop, ['-s', FORWARDED]);
    expect(outputOf(await laptop.quorate(['status', '-s', FORWARDED]))).toMatch(HEALTHY);
  });
});

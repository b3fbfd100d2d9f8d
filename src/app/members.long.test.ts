import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { freeAddress } from '../../test/support/processes/processes.ts';
import { directoryForFile } from '../../test/support/temporary-directory.ts';
import { connect } from './connect.ts';
import type { NodeOptions, QuorateNode } from './options.ts';
import { startNode } from './start-node.ts';

/* What an application sees while its node is a new peer, a spare, or without a leader. */

const pem = (name: string): Buffer =>
  readFileSync(new URL(`../../testdata/tls/${name}`, import.meta.url));
const issued = (name: string) => ({
  cert: pem(`${name}.crt`),
  key: pem(`${name}.key`),
  ca: pem('authority.crt'),
});
const SOON = { timeout: 30_000 };
const PRICE = 'select cents from price';
const root = directoryForFile('members');

async function start(options: Partial<NodeOptions>): Promise<QuorateNode> {
  const address = options.address ?? (await freeAddress());
  const dir = join(root, address.replace(':', '-'));
  const node = await startNode({
    threads: false,
    electionTimeoutMs: 2_000,
    log() {},
    ...options,
    dir,
    address,
  });
  onTestFinished(() => node.close({ handover: false }));
  return node;
}

async function startPeers(options: Partial<NodeOptions> = {}): Promise<QuorateNode[]> {
  const peers = [await freeAddress(), await freeAddress(), await freeAddress()];
  const nodes = await Promise.all(peers.map((address) => start({ ...options, address, peers })));
  const ready = nodes.map(async (node) => {
    await node.ready();
    expect(await node.cluster.members()).toMatchObject(peers.map(() => ({ role: 'voter' })));
  });
  await Promise.all(ready);
  return nodes;
}

async function expectPassesReadsOn(spare: QuorateNode, cents: number): Promise<void> {
  await spare.ready();
  const db = spare.database('shop');
  for (const consistency of ['local', 'session', 'lease', 'linearizable'] as const) {
    expect(await db.session().first(PRICE, [], { consistency })).toMatchObject({ cents });
  }
  expect(() => db.local?.get(PRICE)).toThrow('this node is a spare');
}

test('a spare passes reads on, whether new or demoted, until it has a replica again', async () => {
  const options = { roles: 'manual', tls: issued('node'), acceptTokens: true } as const;
  const first = await start(options);
  await first.database('shop').execute('create table price as select 100 as cents');
  const second = await start({ ...options, join: [first.address] });
  await expectPassesReadsOn(second, 100);

  await first.cluster.assign(second.id, 'voter');
  await first.cluster.transfer(second.id);
  await second.cluster.assign(first.id, 'spare');
  await first.close({ handover: false });
  await second.database('shop').execute('update price set cents = 200');
  const token = await second.cluster.tokens.add('shop', { databases: 'shop' });
  // It was never given the address of another node.
  const spare = await start({ ...options, address: first.address });
  await expectPassesReadsOn(spare, 200);
  const tenant = connect({
    servers: [spare.address],
    database: 'shop',
    token,
    tls: { ca: options.tls.ca },
  });
  onTestFinished(() => tenant.close());
  expect(await tenant.cluster.status(spare.address)).toMatchObject({ memberRole: 'spare' });

  const pinned = (timeoutMs: number): Promise<unknown> =>
    second.database('shop').first(PRICE, [], { readFrom: spare.address, timeoutMs });
  await expect.poll(() => pinned(500).catch(String), SOON).toContain('because it is a spare');
  const waiting = pinned(SOON.timeout);
  await second.cluster.assign(spare.id, 'stand-by');
  expect(await waiting).toMatchObject({ cents: 200 });
  await expect.poll(() => spare.database('shop').local?.get(PRICE)?.cents, SOON).toBe(200);
});

test('the dashboard of a spare reads from another member', async () => {
  const first = await start({ roles: 'manual' });
  await first.database('shop').execute('create table price as select 100 as cents');
  const http = { address: await freeAddress(), dashboard: 'read' } as const;
  const spare = await start({ roles: 'manual', http, join: [first.address] });
  await spare.ready();
  const expected = { tables: 'cents', sizes: 'price', sql: '100', migrations: '"namespaces"' };
  for (const [name, text] of Object.entries(expected)) {
    const response = await fetch(`http://${http.address}/dashboard/api/${name}`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ database: 'shop', sql: PRICE }),
    });
    expect(await response.text()).toContain(text);
    expect(response.status).toBe(200);
  }
});

test('a member that has handed over its role reads its replica after a restart, and is current once ready', async () => {
  const nodes = await startPeers();
  const join = nodes.map(({ address }) => address);
  const fourth = await start({ join });
  await fourth.database('shop').execute('create table price as select 100 as cents');
  await expect.poll(async () => (await fourth.status()).memberRole, SOON).toBe('stand-by');
  for (const [cents, node] of nodes.entries()) {
    await node.close();
    await fourth.database('shop').execute('update price set cents = ?', [cents]);
    const restarted = await start({ address: node.address, peers: join });
    const ready = restarted.ready().then(() => true);
    const read = (): unknown => restarted.database('shop').local?.get('select 1');
    do expect(read).not.toThrow('this node is a spare');
    while (!(await Promise.race([ready, sleep(5)])));
    expect(restarted.database('shop').local?.get(PRICE)).toMatchObject({ cents });
  }
});

test('peers that are ready survive a failure, also after an unfit certificate was offered', async () => {
  const nodes = await startPeers({ tls: issued('node') });
  for (const node of nodes) {
    for (const name of ['server-only', 'elsewhere']) {
      await expect(node.updateCredentials({ tls: issued(name) })).rejects.toHaveProperty(
        'code',
        'BAD_CERTIFICATE',
      );
    }
    await node.updateCredentials({ tls: issued('node') });
  }
  const leader = await nodes[0].cluster.leader();
  await nodes.find(({ id }) => id === leader?.id)?.close({ handover: false });
  const [survivor] = nodes.filter(({ id }) => id !== leader?.id);
  expect(await survivor.database('shop').query('select 1')).toHaveLength(1);
});

test('feeds end on their signal while there is no leader', async () => {
  const [node, ...others] = await startPeers();
  const db = node.database('shop', { timeoutMs: 3_600_000 });
  await db.execute('create table price (cents)');
  await Promise.all(others.map((other) => other.close({ handover: false })));
  for (const options of [{}, { after: 0 }, { after: 1 }]) {
    const feed = db.changes({ ...options, rows: ['price'], signal: AbortSignal.timeout(50) });
    await expect(feed.next()).rejects.toHaveProperty('code', 'ABORTED');
  }
});

test('a lone voter keeps its majority when two nodes join and close in turn', async () => {
  const stable = await start({});
  await stable.ready();
  const roles = async () => (await stable.cluster.members()).map(({ role }) => role);
  const expected = ['voter'];
  // The second one joins while the first still keeps its role, as if it were restarting.
  for (let i = 0; i < 2; i++) {
    const instance = await start({ join: [stable.address] });
    await instance.ready();
    expected.push('stand-by');
    await expect.poll(roles, SOON).toEqual(expected);
    await instance.close();
  }
  await stable.database('shop').execute('create table price (cents)');
  expect(await roles()).toEqual(expected);
});

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect as connectTcp, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { freeAddress } from '../../test/support/processes/processes.ts';
import { directoryForFile } from '../../test/support/temporary-directory.ts';
import type { TokenStore } from '../client/index.ts';
import { parseAddress } from '../common/base/index.ts';
import { TcpNetwork } from '../common/platform/index.ts';
import { TOKEN_REVOKED } from '../common/rights/index.ts';
import { connect } from './connect.ts';
import { probeMembers } from './members/probe.ts';
import type { NodeOptions, QuorateNode } from './options.ts';
import { startNode } from './start-node.ts';

/* Nodes that cannot reach their own address, or that of their leader. */

const pem = (name: string): Buffer =>
  readFileSync(new URL(`../../testdata/tls/${name}`, import.meta.url));
const tls = { cert: pem('shared.crt'), key: pem('shared.key') };
const WITH_TOKENS = { tls, acceptTokens: true };
const SOON = { timeout: 30_000 };
const root = directoryForFile('mapping');

async function start(options: Partial<NodeOptions>): Promise<QuorateNode> {
  const address = options.address ?? (await freeAddress());
  const dir = join(root, address.replace(':', '-'));
  const node = await startNode({ threads: false, log() {}, ...options, dir, address });
  onTestFinished(() => node.close({ handover: false }));
  await node.joined();
  return node;
}

function open(server: string, token: string) {
  const options = { servers: [server], readFrom: server, token, tls: { ca: tls.cert } };
  const db = connect({ ...options, database: 'shop' });
  onTestFinished(() => db.close({ graceMs: 0 }));
  return db;
}

/** Forwards the connections to `address` to `bind`. After the returned function is called, they carry nothing any more. */
async function forward(address: string, bind: string): Promise<() => void> {
  const sockets: Socket[] = [];
  const server = createServer((outer) => {
    const inner = connectTcp(parseAddress(bind));
    for (const socket of [outer, inner]) sockets.push(socket.on('error', () => undefined));
    outer.pipe(inner).pipe(outer);
  });
  await once(server.listen(parseAddress(address)), 'listening');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
  });
  const cut = (): void => {
    server.close();
    for (const socket of sockets) socket.unpipe();
  };
  onTestFinished(cut);
  return cut;
}

test('a node that cannot dial its own address bootstraps, and accepts and revokes tokens', async () => {
  const [address, bind] = [await freeAddress(), await freeAddress()];
  const node = await start({ ...WITH_TOKENS, address, bind, peers: [address] });
  const token = await node.cluster.tokens.add('shop', { databases: 'shop' });
  const db = open(bind, token);
  expect(await db.query('SELECT 1 AS one')).toEqual([{ one: 1 }]);
  await node.cluster.tokens.remove('shop');
  const refusal = () => db.query('SELECT 1').catch((error: unknown) => error);
  await expect.poll(refusal, SOON).toMatchObject({ code: 'UNAUTHORIZED' });
});

test('no node dials itself to assign roles, or to hand its own over', async () => {
  const listen = vi.spyOn(TcpNetwork.prototype, 'listen');
  const dial = vi.spyOn(TcpNetwork.prototype, 'dial');
  onTestFinished(() => void vi.restoreAllMocks());
  const first = await start({});
  const others: QuorateNode[] = [];
  for (let i = 0; i < 3; i++) others.push(await start({ join: [first.address] }));
  const voters = async (): Promise<string[]> =>
    (await others[0].cluster.members())
      .filter(({ role }) => role === 'voter')
      .map(({ address }) => address);
  // A role is handed over only to a healthy member, and not during another change of roles.
  const settledRoles = async (): Promise<string[]> => {
    const { id, members, commit, lastIndex } = await first.cluster.status(first.address);
    if (commit < lastIndex) return [];
    const states = await probeMembers(first.cluster, members, {
      id,
      failureDomain: 0n,
      weight: 0n,
    });
    return states
      .flatMap(({ role, online, isUnhealthy }) => (online && !isUnhealthy ? role : []))
      .sort();
  };
  await expect.poll(settledRoles, SOON).toEqual(['stand-by', 'voter', 'voter', 'voter']);
  await first.close();
  expect(await voters()).toEqual(expect.arrayContaining(others.map(({ address }) => address)));
  const own = new Map(listen.mock.calls.map(([address], i) => [listen.mock.contexts[i], address]));
  expect(own.size).toBe(4);
  const toItself = dial.mock.calls.filter(([to], i) => own.get(dial.mock.contexts[i]) === to);
  expect(toItself).toEqual([]);
});

async function forwardedPort() {
  const [address, bind] = [await freeAddress(), await freeAddress()];
  return { address, bind, cut: await forward(address, bind) };
}

/** Starts a leader, and a stand-by without which it can commit. Each is behind a forwarded port. */
async function leaderAndStandBy() {
  const { address, bind, cut } = await forwardedPort();
  const { cut: cutLog, ...standByPort } = await forwardedPort();
  const options = { ...WITH_TOKENS, roles: 'manual', electionTimeoutMs: 20_000 } as const;
  const leader = await start({ ...options, address, bind });
  const reasons: unknown[] = [];
  const standBy = await start({
    ...options,
    ...standByPort,
    join: [address],
    log: ({ fields }) => reasons.push(fields.reason),
  });
  await leader.cluster.assign(standBy.id, 'stand-by');
  const token = await leader.cluster.tokens.add('shop', { databases: 'shop' });
  const { commit } = await leader.cluster.status(address);
  const applied = async () => (await standBy.cluster.status(standBy.address)).applied;
  await expect.poll(applied, SOON).toBeGreaterThanOrEqual(commit);
  return { leader, standBy, token, cut, cutLog, reasons };
}

test('a node that cannot reach the leader ends the local reads of a token that its replica lacks', async () => {
  const { leader, standBy, token, cut, reasons } = await leaderAndStandBy();
  const db = open(standBy.address, token);
  const read = () => db.query('SELECT 1 AS one', [], { consistency: 'local', timeoutMs: 500 });
  await expect.poll(read, SOON).toEqual([{ one: 1 }]);
  // The leader's own connection still carries the log to the stand-by.
  cut();
  await leader.cluster.tokens.remove('shop');
  await expect.poll(() => reasons, SOON).toContain(TOKEN_REVOKED);
  await expect(read()).rejects.toThrow();
});

test('a replica that lags behind does not take a new token for a revoked one', async () => {
  const { leader, standBy, token, cutLog } = await leaderAndStandBy();
  // `cluster.tokens` is the store that the node's ports use, with fewer methods in its public type.
  const store = standBy.cluster.tokens as TokenStore;
  await store.find(token);
  await store.remove('shop');
  await expect.poll(() => store.revokedOnReplica([token]), SOON).toEqual([token]);
  cutLog();
  const newer = await leader.cluster.tokens.add('newer', { databases: 'shop' });
  expect(await store.find(newer)).toBeDefined();
  expect(await store.revokedOnReplica([newer])).toEqual([]);
});

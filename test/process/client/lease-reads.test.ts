import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { type QuorateNode, startNode } from '../../../dist/index.js';
import { handOver } from '../../support/processes/members.ts';
import { freePort } from '../../support/processes/processes.ts';
import { directoryForFile } from '../../support/temporary-directory.ts';

/* Reads on the application's thread of three voters, whose other threads and sockets are real. */

const root = directoryForFile('lease-reads');
const nodes: QuorateNode[] = [];
const READ = 'SELECT n FROM stock WHERE id = 1';

const countersOf = async (node: QuorateNode) => (await node.status()).counters;

async function sumOfRounds(): Promise<number> {
  const counters = await Promise.all(nodes.map(countersOf));
  return counters.reduce((sum, { readRounds }) => sum + readRounds, 0);
}

/** Whether each of twenty `lease` reads in a row needs no message. */
async function readsUnderLease(node: QuorateNode): Promise<boolean> {
  const { leasedReads } = await countersOf(node);
  for (let i = 0; i < 20; i++) await node.database('shop', { consistency: 'lease' }).first(READ);
  return (await countersOf(node)).leasedReads - leasedReads === 20;
}

beforeAll(async () => {
  for (let i = 0; i < 3; i++) {
    const place = { dir: join(root, String(i)), address: `127.0.0.1:${await freePort()}` };
    const peers = i === 0 ? {} : { join: [nodes[0].address] };
    nodes.push(await startNode({ ...place, ...peers, electionTimeoutMs: 3_000 }));
    await nodes[i].ready();
  }
  const hasThreeVoters = async (): Promise<boolean> =>
    (await nodes[0].cluster.members()).filter(({ role }) => role === 'voter').length === 3;
  await vi.waitUntil(hasThreeVoters, { timeout: 60_000 });
  await nodes[0].database('shop').executeMultiple(`
    CREATE TABLE stock (id INTEGER PRIMARY KEY, n INTEGER); INSERT INTO stock VALUES (1, 0);
    CREATE TABLE visit (id INTEGER PRIMARY KEY, page TEXT);`);
});

afterAll(async () => {
  await Promise.all(nodes.map((node) => node.close({ handover: false })));
});

test('a linearizable read needs no round of the leader, on any voter (M25)', async () => {
  for (const node of nodes) {
    const needsRound = async (): Promise<boolean> => {
      const before = await sumOfRounds();
      for (let i = 0; i < 5; i++) await node.database('shop').first(READ);
      return (await sumOfRounds()) > before;
    };
    await expect.poll(needsRound, { timeout: 60_000 }).toBe(false);
  }
});

test('every voter gets a read lease (M26)', async () => {
  for (const node of nodes)
    await expect.poll(() => readsUnderLease(node), { timeout: 60_000 }).toBe(true);
});

test('each read sees the write before it, beside writes to another table and through handovers (LIN)', async () => {
  let isOver = false;
  const visits = (async () => {
    while (!isOver)
      await nodes[1].database('shop').execute("INSERT INTO visit (page) VALUES ('/')");
  })();
  try {
    for (let n = 1; n <= 90; n++) {
      if (n % 30 === 0) await handOver(nodes[0]);
      await nodes[n % 3].database('shop').execute('UPDATE stock SET n = ?', [n]);
      const consistency = n % 5 === 0 ? 'linearizable' : 'lease';
      const rows = await Promise.all(
        nodes.map((node) => node.database('shop').first(READ, [], { consistency })),
      );
      expect(rows.map((row) => row?.n)).toEqual([n, n, n]);
    }
  } finally {
    isOver = true;
    await visits;
  }
});

test.each(['lease', 'local'] as const)(
  'a loop of %s reads lets timers run',
  async (consistency) => {
    await expect.poll(() => readsUnderLease(nodes[0]), { timeout: 60_000 }).toBe(true);
    let hasRun = false;
    setImmediate(() => {
      hasRun = true;
    });
    for (let i = 0; i < 600; i++) await nodes[0].database('shop').first(READ, [], { consistency });
    expect(hasRun).toBe(true);
  },
);

import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { Cluster, request } from '../../../test/support/node/cluster.ts';
import { must, type NodeId } from '../../common/base/index.ts';
import { ExtensionRowsReader } from '../../common/wire/index.ts';
import type { NodeRequest, RequestResult } from './contract.ts';

const BUSY_MS = 3_000;
const READ = 'select owner from seat';

let cluster = new Cluster();
async function start(followerTimeoutMs: number): Promise<void> {
  cluster = new Cluster();
  cluster.sql = true;
  cluster.readsHere = true;
  // The first leader does not notice for a long time that it is cut off.
  cluster.process(1n).electionTimeoutMs = 20 * followerTimeoutMs;
  for (const id of [2n, 3n]) cluster.process(id).electionTimeoutMs = followerTimeoutMs;
  await cluster.three();
  await cluster.execute(1n, "create table seat as select 'taken' as owner");
  await cluster.run(200);
}
beforeEach(() => start(100));
afterEach(() => cluster.expectNoneStopped());

type Answer = RequestResult & { readonly values: readonly unknown[] };

function open(id: NodeId, readOnly = false) {
  const limits = { transactionIdleMs: 0, transactionTotalMs: 0 };
  const session = cluster.node(id).openSession({ readOnly, ...limits });
  const submit = (sql: string, options: Partial<NodeRequest> = {}) =>
    new Promise<Answer>((resolve) => {
      const reader = new ExtensionRowsReader();
      const values: unknown[] = [];
      session.submit(request(sql, options), {
        rows: (batch) => values.push(...reader.batch(batch).flat()),
        end: (result) => resolve({ ...result, values }),
      });
    });
  return { submit, run: (sql: string) => cluster.until(submit(sql)) };
}

/** Commits a change that a follower sees, while the leader's SQL thread is too busy to apply it. */
async function commitBehindSlowWork(): Promise<void> {
  const writer = open(1n);
  await writer.run('begin immediate');
  await writer.run("update seat set owner = 'free'");
  cluster.process(1n).statementMs.push(BUSY_MS);
  void cluster.submit(1n, 'create table report (v)', { database: 'other' });
  await cluster.run(5);
  void writer.submit('commit');
  await cluster.run(50);
  expect((await open(2n).run(READ)).values).toEqual(['free']);
}

test('a deferred transaction sees a commit that the SQL thread has not received yet (M29)', async () => {
  await commitBehindSlowWork();
  const later = open(1n);
  await later.run('begin');
  expect((await later.run(READ)).values).toEqual(['free']);
});

test("a query on the leader's reader sees a commit that the SQL thread has not received yet", async () => {
  await commitBehindSlowWork();
  // The queries of a read-only session do not run on the consensus thread.
  expect((await open(1n, true).run(READ)).values).toEqual(['free']);
});

test('a transaction that resumes a kept write lock does not inherit a proof (M29)', async () => {
  await start(1_000);
  // After a hiccup of the network the leader has not heard from a majority, so this BEGIN gets a proof.
  cluster.isolate(1n);
  await cluster.run(550);
  cluster.network.heal();
  const connection = open(1n);
  const { work } = request('begin immediate', {});
  if (work.action !== 'statement') throw new Error('no statement');
  const begun = await cluster.until(connection.submit('', { work: { ...work, borrows: true } }));
  const { loanNumber, epoch, sequence, counters } = must(
    begun.kind === 'done' ? begun.grant : undefined,
  );
  // The application ends that transaction without changes. It keeps the lock, and sends no message.
  cluster.isolate(1n);
  const leads = (id: NodeId) => cluster.node(id).isLeader();
  await cluster.when(() => leads(2n) || leads(3n));
  await cluster.execute(leads(2n) ? 2n : 3n, "update seat set owner = 'free'");
  expect(leads(1n)).toBe(true);
  // Its next transaction begins with a query that must run on the SQL thread.
  const changes = { loanNumber, epoch, sequence, counters, command: undefined };
  void connection.submit('', { work: { action: 'changes', changes, end: 'go on' } });
  const answer = connection.submit(READ);
  await cluster.run(50);
  cluster.network.heal();
  expect(await cluster.until(answer)).toMatchObject({ kind: 'failed', values: [] });
});

describe('a statement that a deposed leader runs on its old data fails (M29)', () => {
  /** Starts the statement on node 1 after another leader has freed the seat, and lets node 1 find that out. */
  async function beginOnOldLeader(sql: string, options: Partial<NodeRequest> = {}) {
    const connection = open(1n);
    await connection.run('pragma foreign_keys = off');
    cluster.isolate(1n);
    const leads = (id: NodeId) => cluster.node(id).isLeader();
    await cluster.when(() => leads(2n) || leads(3n));
    const leader = leads(2n) ? 2n : 3n;
    await cluster.execute(leader, "update seat set owner = 'free'");
    cluster.process(1n).statementMs.push(BUSY_MS);
    expect(leads(1n)).toBe(true);
    const answer = connection.submit(sql, options);
    await cluster.run(5);
    cluster.network.heal();
    await cluster.when(() => !leads(1n));
    await cluster.run(200);
    return { answer, leader };
  }
  const LOST = { kind: 'failed', failure: { code: 'LEADERSHIP_LOST' }, values: [] };

  test('although the node has a lease as a follower by then', async () => {
    const { answer } = await beginOnOldLeader(READ, { consistency: 'lease' });
    const before = cluster.node(1n).status().counters.leasedReads;
    for (let ms = 0; ms < BUSY_MS; ms += 100) {
      void cluster.submit(1n, READ, { consistency: 'lease', timeoutMs: 50 });
      await cluster.run(100);
    }
    expect(cluster.node(1n).status().counters.leasedReads).toBeGreaterThan(before);
    expect(await cluster.until(answer)).toMatchObject(LOST);
  });

  test('although the node leads again by then', async () => {
    const { answer, leader } = await beginOnOldLeader(
      "update seat set owner = 'me' where owner = 'free'",
    );
    await cluster.until(cluster.node(leader).transfer(1n));
    await cluster.when(() => cluster.node(1n).isLeader(), 100);
    expect(await cluster.until(answer)).toMatchObject(LOST);
  });
});

import { afterEach, beforeEach, expect, test } from 'vitest';
import { Cluster, request } from '../../../../test/support/node/cluster.ts';
import type { NodeId } from '../../../common/base/index.ts';
import type { RequestResult } from '../contract.ts';

let cluster = new Cluster();
let attempts = 0;

beforeEach(async () => {
  cluster = new Cluster();
  cluster.sql = true;
  await cluster.three();
  await cluster.execute(1n, 'CREATE TABLE t (a)');
});
afterEach(() => cluster.expectNoneStopped());

/** Tries a name that C dqlite would confuse, syntax that it cannot read, a function that it lacks, and a deletion. */
async function refusals(leader: NodeId): Promise<number> {
  const name = `n${attempts++}`;
  const outcomes = await cluster.until(
    Promise.all([
      cluster.submit(leader, 'CREATE TABLE t (a)', { database: `main${name}` }),
      cluster.submit(leader, `CREATE VIEW syntax_${name} AS SELECT a ->> 1 FROM t`),
      cluster.submit(leader, `CREATE TABLE vectors_${name} (v CHECK (vector_extract(v) <> ''))`),
    ]),
  );
  const messages = outcomes.flatMap(({ result }) =>
    result.kind === 'failed' ? result.failure.message : [],
  );
  for (const message of messages) expect(message).toContain('10.0.0.4:9000');
  return messages.length + Number(await refusesDeletion(leader));
}

async function refusesDeletion(leader: NodeId): Promise<boolean> {
  const limits = { transactionIdleMs: 0, transactionTotalMs: 0 };
  const session = cluster.node(leader).openSession({ readOnly: false, ...limits });
  const run = (sql: string) =>
    cluster.until(
      new Promise<RequestResult>((end) => {
        session.submit(request(sql, {}), { rows: () => undefined, end });
      }),
    );
  await run('BEGIN IMMEDIATE');
  const result = await run('PRAGMA delete_database');
  session.close();
  if (result.kind === 'failed') expect(result.failure.message).toContain('known to run Quorate');
  return result.kind === 'failed';
}

async function start(id: NodeId, software: string): Promise<void> {
  if (software !== 'Quorate') cluster.answersAsC.add(id);
  if (software === 'silent C') cluster.silentAsC.add(id);
  await cluster.start(id, 'wait');
}

const add = (id: NodeId) => cluster.node(1n).add(id, cluster.process(id).address);

async function join(id: NodeId, software: string, role: 'voter' | 'stand-by'): Promise<void> {
  await start(id, software);
  await cluster.until(add(id));
  await cluster.until(cluster.node(1n).assign(id, role));
  await cluster.run(500);
}

const SOFTWARE = [
  ['Quorate', 0],
  ['C', 4],
  ['silent C', 4],
] as const;

test.each(SOFTWARE)('right after a %s node was added, %i are refused', async (software, count) => {
  await start(4n, software);
  await cluster.until(add(4n));
  expect(await refusals(1n)).toBe(count);
});

test('nothing is refused while a Quorate node joins, or because of a spare that was never started', async () => {
  await cluster.until(add(5n));
  await start(4n, 'Quorate');
  const added = add(4n);
  expect(await refusals(1n)).toBe(0);
  await cluster.until(added);
});

test.each(SOFTWARE)(
  'a leader that joined while a %s node was down refuses %i',
  async (software, count) => {
    await join(4n, software, 'stand-by');
    await cluster.crash(4n);
    await join(5n, 'Quorate', 'voter');
    await cluster.until(cluster.node(1n).transfer(5n));
    await cluster.when(() => cluster.node(5n).isLeader());
    expect(await refusals(5n)).toBe(count);
  },
);

test.each(SOFTWARE)(
  'after a restart of all nodes but a %s node, the leader refuses %i',
  async (software, count) => {
    await join(4n, software, 'stand-by');
    for (const id of [4n, 1n, 2n, 3n]) await cluster.crash(id);
    for (const id of [1n, 2n, 3n]) await cluster.start(id, 'wait');
    await cluster.when(() => cluster.leader() !== undefined);
    expect(await refusals(cluster.leader()?.status().id ?? 0n)).toBe(count);
  },
);

import { beforeEach, expect, test } from 'vitest';
import {
  Cluster,
  failureOf,
  type Outcome,
  request,
} from '../../../../test/support/node/cluster.ts';
import { must } from '../../../common/base/index.ts';
import { ExtensionRowsReader, encodeFrames } from '../../../common/wire/index.ts';
import type { ChangesWork, NodeRequest, NodeSession } from '../contract.ts';

let cluster: Cluster;

beforeEach(async () => {
  cluster = new Cluster();
  cluster.sql = true;
  cluster.readsHere = true;
  await cluster.three();
  await cluster.when(() => cluster.node(1n).isLeader());
  await cluster.execute(1n, 'create table t (v)');
});

function open(): NodeSession {
  const limits = { transactionIdleMs: 0, transactionTotalMs: 0 };
  return cluster.node(1n).openSession({ readOnly: false, ...limits, lost: () => undefined });
}

function run(session: NodeSession, options: Partial<NodeRequest>, sql = ''): Promise<Outcome> {
  const answer = new Promise<Outcome>((resolve) => {
    let rows = '';
    session.submit(request(sql, options), {
      rows: (batch) => {
        rows += String(new ExtensionRowsReader().batch(batch)[0]?.[0]);
      },
      end: (result) => resolve({ result, rows }),
    });
  });
  return cluster.until(answer);
}

/** Begins a transaction that its client runs, and returns its changes. */
async function borrow(session: NodeSession): Promise<ChangesWork['changes']> {
  const { work } = request('begin immediate', {});
  if (work.action !== 'statement') throw new Error('no statement');
  const { result } = await run(session, { work: { ...work, borrows: true } });
  const { turn, epoch, sequence } = must(result.kind === 'done' ? result.grant : undefined);
  const command = encodeFrames('main', [2], (_, target) => target.fill(0));
  const counters = { lastInsertRowid: 0n, changes: 0n, totalChanges: 0n };
  return { turn, epoch, sequence, command, counters };
}

test.each(['commit', 'commit and keep', 'go on'] as const)(
  'a session cannot use the turn to write of another one: %s',
  async (end) => {
    const [holder, other] = [open(), open()];
    const changes = await borrow(holder);
    const stolen = await run(other, { work: { action: 'changes', changes, end } });
    // This session has no transaction that could commit.
    expect(failureOf(stolen)).toMatchObject({ code: 'SQLITE_ERROR', outcome: 'rolled-back' });
    cluster.expectNoneStopped();
    const kept = { ...changes, command: undefined };
    const work = { action: 'changes', changes: kept, end: 'go on' } as const;
    expect((await run(holder, { work })).result.kind).toBe('done');
    expect((await run(holder, {}, 'insert into t values (1)')).result.kind).toBe('done');
    expect((await run(holder, {}, 'commit')).result.kind).toBe('done');
    expect(must(cluster.leader()).isLeader()).toBe(true);
  },
);

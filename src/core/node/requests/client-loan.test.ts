import { beforeEach, expect, test, vi } from 'vitest';
import { wrongDelta } from '../../../../proof/sim/twins/wrong-delta.ts';
import { failureOf, type Outcome, request } from '../../../../test/support/node/cluster.ts';
import { FormatCluster } from '../../../../test/support/node/format-cluster.ts';
import { must, QuorateError } from '../../../common/base/index.ts';
import {
  ExtensionRowsReader,
  encodeDelta,
  encodeFrames,
  type Grant,
  isDelta,
} from '../../../common/wire/index.ts';
import type { ChangesWork, NodeRequest, NodeSession } from '../contract.ts';

let cluster: FormatCluster;

beforeEach(async () => {
  cluster = new FormatCluster();
  await cluster.form();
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

function grantOf({ result }: Outcome): Grant {
  return must(result.kind === 'done' ? result.grant : undefined, 'no write lock');
}

async function begin(session: NodeSession): Promise<Grant> {
  const { work } = request('begin immediate', {});
  if (work.action !== 'statement') throw new Error('no statement');
  return grantOf(await run(session, { work: { ...work, borrows: true } }));
}

/** Begins a transaction that its client runs, and returns its changes. */
async function borrow(session: NodeSession): Promise<ChangesWork['changes']> {
  const { loanNumber, epoch, sequence } = await begin(session);
  const command = encodeFrames('main', [2], (_, target) => target.fill(0));
  const counters = { lastInsertRowid: 0n, changes: 0n, totalChanges: 0n };
  return { loanNumber, epoch, sequence, command, counters };
}

test.each(['commit', 'commit and keep', 'go on'] as const)(
  'a session cannot use the write lock of another one: %s',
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

/** A delta that changes an unused byte of the table's page. */
function delta(): Uint8Array {
  const [before, after] = [cluster.page(1n), cluster.page(1n).with(2000, 7)];
  return must(
    encodeDelta(
      'main',
      [2],
      (_, page) => page.set(before),
      (_, page) => page.set(after),
    ),
  );
}

test.each(['commit', 'commit and hold', 'go on'] as const)(
  'a wrong delta is rolled back, and never reaches the log (M33): %s',
  async (end) => {
    const session = open();
    const changes = { ...(await borrow(session)), command: wrongDelta(delta()) };
    const { lastIndex } = cluster.node(1n).status();
    const outcome = await run(session, { work: { action: 'changes', changes, end } });
    expect(failureOf(outcome)).toMatchObject({
      code: 'TX_ABORTED',
      message: expect.stringContaining('replica that differs'),
    });
    expect(cluster.node(1n).status().lastIndex).toBe(lastIndex);
    await cluster.write();
    await cluster.agree();
    expect(cluster.page(1n)[2000]).toBe(0);
  },
);

test.each(['is in memory', 'is on disk', 'must now be sent whole'])(
  'a delta commits if its page %s (M33)',
  async (situation) => {
    const session = open();
    const changes = { ...(await borrow(session)), command: delta() };
    if (situation === 'is on disk') {
      const { memory } = must(cluster.process(1n).directory?.find('main'));
      vi.spyOn(memory, 'copy').mockImplementationOnce(() => {
        throw new QuorateError('STATEMENT_TOO_LONG', 'this thread must not wait for the disk');
      });
    }
    const isWhole = situation === 'must now be sent whole';
    if (isWhole) {
      cluster.process(3n).raftLogFormat = 1;
      await cluster.restart(3n);
    }
    const { result } = await run(session, { work: { action: 'changes', changes, end: 'commit' } });
    expect(result.kind).toBe('done');
    await cluster.agree();
    expect(cluster.page(2n)[2000]).toBe(7);
    expect(isDelta(must((await cluster.commands(2n)).at(-1)))).toBe(!isWhole);
  },
);

test.each([
  ['the leader', 1n, [true, true]],
  ['a follower', 2n, [true, false]],
])(
  'pipelined transactions send a delta only if they have its base (M33): on %s',
  async (_, id, expected) => {
    await cluster.write("insert into t values ('first value')");
    const session = open();
    const grant = await begin(session);
    const forks = must(cluster.process(id).forks);
    const fork = must(
      id === 1n ? forks.write('main', grant) : forks.follow('main', grant, grant.index),
    );
    const deltas: boolean[] = [];
    // The second update restores the bytes of the version that a follower still reads.
    for (const value of ['other value', 'first value']) {
      fork.run(`update t set v = '${value}' where rowid = 1`, 'extension', (statement) =>
        statement.step(),
      );
      const { changes } = must(fork.leave());
      deltas.push(isDelta(must(changes.command)));
      fork.beginNext();
      fork.renew(
        grantOf(
          await run(session, { work: { action: 'changes', changes, end: 'commit and hold' } }),
        ),
      );
    }
    fork.end();
    expect(deltas).toEqual(expected);
    await cluster.agree();
    expect(Buffer.from(cluster.page(3n)).includes('first value')).toBe(true);
  },
);

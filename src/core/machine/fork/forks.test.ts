import { expect, it } from 'vitest';
import { ForkClient, forksOf } from '../../../../test/support/machine/fork-client.ts';
import { TestPageFile } from '../../../../test/support/machine/page-file.ts';
import { statementWork, World } from '../../../../test/support/machine/world.ts';
import { DamagedPage, must, QuorateError } from '../../../common/base/index.ts';
import { UNDECLARED } from '../../../common/migration-rules/index.ts';
import type { Statement } from '../../engine/index.ts';
import type { Fork } from './fork.ts';
import type { Forks } from './forks.ts';

/** A leader that has just started: all pages but the first are on the disk only. */
function started(): World {
  const pages = new TestPageFile();
  const first = new World();
  first.lead();
  for (let i = 0; i < 40; i++) first.run(`create table t${i} (id integer primary key, x unique)`);
  first.settle();
  pages.store(first, 7);
  const world = pages.start(2 ** 20);
  world.lead();
  return world;
}

const read = (forks: Forks, { epoch }: World): Fork | undefined =>
  forks.read('main.db', epoch, UNDECLARED);

const query = (fork: Fork, sql: string): unknown => {
  const work = statementWork(sql);
  if (work.action !== 'statement') throw new Error(work.action);
  return fork.answer(work, 'extension');
};

it('a thread that may not wait for a disk leaves a schema on the disk to the SQL thread', () => {
  const world = started();
  const source = must(world.machine.directory.find('main.db'));
  const { memory } = source;
  const { readPlace } = memory;
  const forks = forksOf(world, undefined, true);
  memory.readPlace = new (Object.getPrototypeOf(memory).constructor)().readPlace;
  expect(read(forks, world)).toBeUndefined();
  // No place leaks, and no version stays pinned.
  for (let i = 0; i < 100; i++) expect(read(forks, world)).toBeUndefined();
  memory.readPlace = readPlace;
  const fork = must(read(forks, world));
  expect(query(fork, 'select * from t7')).toMatchObject({ end: { kind: 'done' } });
  fork.end();
  forks.close();
});

it('a failure to pin a version does not use up a connection', () => {
  const world = started();
  const source = must(world.machine.directory.find('main.db'));
  const forks = forksOf(world);
  const pinPublished = source.pinPublished.bind(source);
  source.pinPublished = () => {
    throw new QuorateError('SQLITE_BUSY', 'too many readers');
  };
  for (let i = 0; i < 100; i++) expect(read(forks, world)).toBeUndefined();
  source.pinPublished = pinPublished;
  const fork = must(read(forks, world));
  fork.end();
  forks.close();
});

it('after a damaged page all transactions run on the SQL thread', () => {
  const world = started();
  const { memory } = must(world.machine.directory.find('main.db'));
  const forks = forksOf(world);
  const { readPlace } = memory;
  memory.readPlace = () => {
    throw new DamagedPage('page 2 is damaged');
  };
  expect(read(forks, world)).toBeUndefined();
  memory.readPlace = readPlace;
  for (let i = 0; i < 3; i++) expect(read(forks, world)).toBeUndefined();
});

it('a transaction that meets a damaged page is rolled back, and may be repeated (DEF)', () => {
  const world = started();
  const { memory } = must(world.machine.directory.find('main.db'));
  const client = new ForkClient(world, 5, forksOf(world));
  expect(client.begin()).toBe(true);
  memory.readPlace = () => {
    throw new DamagedPage('page 2 is damaged');
  };
  const rolledBack = { code: 'TX_ABORTED', outcome: 'rolled-back', retryable: true };
  expect(() => query(must(client.fork), 'select * from t7')).toThrow(
    expect.objectContaining(rolledBack),
  );
});

it('a page that looks damaged after the write lock was lost does not end transactions on this thread', () => {
  const world = started();
  const { memory, writeLock } = must(world.machine.directory.find('main.db'));
  const forks = forksOf(world);
  const client = new ForkClient(world, 5, forks);
  expect(client.begin()).toBe(true);
  const { readPlace } = memory;
  memory.readPlace = () => {
    writeLock.revoke();
    throw new DamagedPage('page 2 is damaged');
  };
  expect(query(must(client.fork), 'select * from t7')).toBe('declined');
  memory.readPlace = readPlace;
  client.fork?.end();
  const fork = must(read(forks, world));
  expect(query(fork, 'select * from t7')).toMatchObject({ end: { kind: 'done' } });
  fork.end();
  forks.close();
});

it('a transaction whose instance of SQLite is lost or closed says that it was rolled back', () => {
  const world = started();
  const forks = forksOf(world);
  const client = new ForkClient(world, 5, forks);
  expect(client.begin()).toBe(true);
  const lent = must(client.lent);
  // Another node lends its own write lock.
  const { applied } = world.machine;
  const followed = must(
    forks.follow('main.db', { ...lent, loanNumber: lent.loanNumber + 1 }, applied),
  );
  const overflow = (): never => {
    throw new RangeError('Maximum call stack size exceeded');
  };
  expect(() => client.fork?.run('select 1', 'extension', overflow)).toThrow(
    expect.objectContaining({
      code: 'STATEMENT_TOO_DEEP',
      outcome: 'rolled-back',
      retryable: false,
    }),
  );
  expect(() => query(followed, 'select * from t7')).toThrow('the transaction was rolled back');
  expect(() => followed.leave()).toThrow('the transaction was rolled back');
  followed.end();
  client.leave();
  const last = must(read(forks, world));
  forks.close();
  expect(() => query(last, 'select * from t7')).toThrow('the transaction was rolled back');
  last.end();
});

it('a snapshot says that the node is closed, however often it was used', () => {
  const forks = forksOf(started());
  const count = (statement: Statement): number => Number(statement.step());
  const snapshots = [0, 1, 2].map((uses) => {
    const snapshot = forks.take('main.db', UNDECLARED);
    for (let i = 0; i < uses; i++) snapshot.query('select * from t7', count);
    return snapshot;
  });
  forks.close();
  for (const snapshot of snapshots) {
    expect(() => snapshot.query('select * from t7', count)).toThrow('the node is closed');
    snapshot.release();
  }
});
